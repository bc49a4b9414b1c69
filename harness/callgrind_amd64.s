#include "textflag.h"

// This is CALLGRIND_START_INSTRUMENTATION of valgrind/callgrind.h. AX points to the request and its five unused arguments.
// Valgrind recognizes the rotations and the exchange, which change nothing on a real CPU.
TEXT ·startCallgrind(SB), NOSPLIT, $48-0
	MOVQ	$0x43540004, 0(SP)
	MOVQ	SP, AX
	ROLQ	$3, DI
	ROLQ	$13, DI
	ROLQ	$61, DI
	ROLQ	$51, DI
	XCHGQ	BX, BX
	RET
