// All that a table can say is in the page already. This draws the charts when they come into view, and operates the links and buttons.
(() => {
	"use strict";
	const figures = [...document.querySelectorAll("figure[data-kind]")], drawn = new Map(); // figure to chart
	const draw = (figure) => {
		if (drawn.has(figure)) return;
		const chart = phantom.kinds[figure.dataset.kind](figure.querySelector(".plot"), JSON.parse(figure.querySelector("script").textContent));
		phantom.finish(figure, chart);
		drawn.set(figure, chart);
	};
	const seen = new IntersectionObserver((list) => {
		for (const e of list) if (e.isIntersecting) { seen.unobserve(e.target); draw(e.target); }
	}, { rootMargin: "400px" });
	for (const f of figures) seen.observe(f);
	phantom.theme(() => { for (const c of drawn.values()) c.redraw(false, true); });

	// A link opens the folds around its target.
	const openTarget = () => {
		const e = location.hash.length > 1 && document.getElementById(decodeURIComponent(location.hash.slice(1)));
		if (!e) return;
		for (let d = e.closest("details"); d; d = d.parentElement.closest("details")) d.open = true;
		e.scrollIntoView();
		if (e.matches("details")) e.querySelector("summary").focus({ preventScroll: true });
	};
	addEventListener("hashchange", openTarget);
	addEventListener("click", (e) => { if (e.target.closest("a")?.hash === location.hash) openTarget(); }); // the hash does not change
	openTarget();

	// Paper has no folds. Those within others are printed if the reader has opened them.
	let folded = [];
	addEventListener("beforeprint", () => {
		folded = [...document.querySelectorAll(".fold:not([open]):not(.fold .fold)")];
		for (const d of folded) d.open = true;
		for (const f of figures) if (!f.closest("details:not([open])")) draw(f);
	});
	addEventListener("afterprint", () => { for (const d of folded) d.open = false; });

	// An open row of a breakdown moves below its neighbour in the grid.
	for (const d of document.querySelectorAll(".breakdown > details")) d.addEventListener("toggle", () => d.scrollIntoView({ block: d.open ? "start" : "nearest" }));

	for (const b of document.querySelectorAll(".copy")) {
		b.hidden = false;
		b.addEventListener("click", async () => {
			const code = b.parentElement.querySelector("code");
			try { await navigator.clipboard.writeText(code.textContent); b.textContent = "Copied"; } catch {
				// Where a page from a file may not write, the text is selected instead.
				getSelection().selectAllChildren(code);
				b.textContent = "Selected";
			}
			setTimeout(() => { b.textContent = "Copy"; }, 1500);
		});
	}

	// For callers that need all charts at once, such as tests.
	window.phantomDrawAll = () => {
		for (const d of document.querySelectorAll(".fold")) d.open = true;
		figures.forEach(draw);
		return drawn.size;
	};
})();
