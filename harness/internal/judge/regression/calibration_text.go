package regression

import (
	"fmt"
	"strings"
)

// Sentences describes the gate's false alarm rate and its statistical power. For an A/A test, which is run to measure these,
// it lists the power for all sizes of regressions. It returns nil if no benchmark had enough pairs for a calibration.
func (c *Calibration) Sentences() []string {
	if c.Pairs == 0 {
		return nil
	}
	list := []string{fmt.Sprintf("False alarms: %.1f %% of %d gates without a change, simulated with the noise of these pairs.", 100*c.False, c.Relabellings)}
	if c.FixedLayout {
		list = append(list, "That excludes alarms from code that has only moved: the code layout was not varied.")
	}
	if c.Equal {
		list = append(list, fmt.Sprintf("Measured again: %.1f %% of rows.", 100*c.Flagged))
	}
	var mostly []string
	for i := 0; i < len(c.Power); {
		var sizes []string
		class, sure := c.Power[i].Class, Share(0) // sure is the smallest size that is usually detected
		for ; i < len(c.Power) && c.Power[i].Class == class; i++ {
			p := c.Power[i]
			sizes = append(sizes, fmt.Sprintf("by %.0f %% in %.0f %%", 100*p.Effect, 100*p.Caught))
			if sure == 0 && p.Caught >= targetPower {
				sure = p.Effect
			}
		}
		if sure > 0 {
			mostly = append(mostly, fmt.Sprintf("a %s that is %.0f %% worse", class, 100*sure))
		} else {
			mostly = append(mostly, fmt.Sprintf("a %s only if it is more than %.0f %% worse", class, 100*c.Power[i-1].Effect))
		}
		if c.Equal {
			list = append(list, fmt.Sprintf("A %s that is worse is caught: %s of gates.", class, strings.Join(sizes, ", ")))
		}
	}
	if !c.Equal && len(mostly) > 0 {
		list = append(list, "Caught by pairs in four of five gates: "+strings.Join(mostly, ", ")+".")
	}
	return list
}

// targetPower is the share of gates that must detect a regression for it to count as detectable.
const targetPower = 0.8
