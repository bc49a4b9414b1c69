// The charts of a report. Everything a table can say is in the page already;
// this draws what is behind the numbers, when it comes into view.
(() => {
	"use strict";
	const read = (id) => JSON.parse(document.getElementById(id).textContent);
	const data = read("data"), overlays = read("overlays");
	const { css, make, format, short, seconds, font, logMarks, lines, curves, table } = phantom;

	const panel = (plot, p) => {
		const x = { values: p.ends_s, label: "time since the start", mark: seconds, range: [0, p.ends_s[p.ends_s.length - 1]] };
		const label = (p.title === "CPU" ? p.title : p.title.toLowerCase()) + (p.log ? ", log axis" : p.unit === "cores" ? " in cores" : "");
		const chart = lines(plot, x, { unit: p.unit, log: p.log, label }, p.lines, 220);
		table(plot, ["Until", ...p.lines.map((l) => l.name)], () => p.ends_s.map((e, i) => [seconds(e), ...p.lines.map((l) => format(l.values[i], p.unit))]));
		return chart;
	};

	// The heat map is a canvas of our own: a column an interval, a row a latency.
	const heat = (plot, h) => {
		const canvas = make("canvas", { className: "heat" }), height = 236, left = 80, bottom = 44, top = 8, right = 14;
		plot.append(canvas);
		const rows = h.edges_ns.length - 1, end = h.ends_s[h.ends_s.length - 1];
		const totals = h.counts.map((c) => c.reduce((a, b) => a + b, 0));
		const largest = Math.max(...h.counts.map((c, i) => totals[i] ? Math.max(...c) / totals[i] : 0));
		const mix = (share) => {
			const stops = [0, 1, 2, 3].map((i) => css("--heat" + i).match(/\w\w/g).map((x) => parseInt(x, 16)));
			const at = Math.min(2.999, 3 * Math.sqrt(share / largest)), i = Math.floor(at), f = at - i;
			return "rgb(" + stops[i].map((v, k) => Math.round(v + (stops[i + 1][k] - v) * f)).join() + ")";
		};
		const draw = () => {
			const width = Math.max(plot.clientWidth, 200), dpr = devicePixelRatio || 1, c = canvas.getContext("2d");
			canvas.width = width * dpr; canvas.height = height * dpr; canvas.style.height = height + "px";
			c.scale(dpr, dpr);
			const w = width - left - right, t = height - top - bottom;
			c.fillStyle = css("--heat0"); c.fillRect(left, top, w, t);
			let last = 0;
			h.counts.forEach((column, i) => {
				const x0 = left + w * last / end, x1 = left + w * h.ends_s[i] / end;
				last = h.ends_s[i];
				column.forEach((n, k) => {
					if (!n) return;
					c.fillStyle = mix(n / totals[i]);
					c.fillRect(x0, top + t * (rows - 1 - k) / rows, Math.max(x1 - x0, 1) + 0.4, t / rows + 0.4);
				});
			});
			c.fillStyle = css("--soft"); c.font = font(11);
			const low = Math.log10(h.edges_ns[0]), high = Math.log10(h.edges_ns[rows]);
			c.textAlign = "right"; c.textBaseline = "middle";
			for (const v of logMarks(h.edges_ns[0], h.edges_ns[rows])) c.fillText(format(v, "ns", short), left - 6, Math.max(top + 5, top + t - t * (Math.log10(v) - low) / (high - low)));
			c.textAlign = "center"; c.textBaseline = "top";
			const step = [0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 60, 120, 300, 600, 1800, 3600, 7200].find((s) => end / s <= w / 60) || end;
			const fine = end < 0.6 ? end / 4 : step;
			for (let v = 0; v <= end + 1e-9; v += fine) c.fillText(seconds(v), left + w * v / end, top + t + 6);
			c.fillText("time since the start", left + w / 2, height - 16);
			c.save(); c.translate(9, top + t / 2); c.rotate(-Math.PI / 2); c.textBaseline = "middle"; c.fillText("latency, log axis", 0, 0); c.restore();
		};
		draw();
		const ramp = make("span", { ariaHidden: "true" });
		ramp.style.cssText = "display:inline-block;width:90px;height:8px;vertical-align:0;margin:0 .4rem;background:linear-gradient(90deg,var(--heat0),var(--heat1) 11.1%,var(--heat2) 44.4%,var(--heat3))"; // as mix has it, by the root
		plot.append(make("ul", { className: "legend" }, make("li", {}, "share of an interval's operations: 0", ramp, (100 * largest).toFixed(0) + "\u202f%")));
		table(plot, ["Until", ...h.edges_ns.slice(1).map((e) => "below " + format(e, "ns", short))], () => h.counts.map((c, i) => [seconds(h.ends_s[i]), ...c.map(String)]));
		return { setSize: draw, redraw: draw, axisTitles: ["latency, log axis", "time since the start"] };
	};

	const drawn = new Map(); // figure to chart
	const draw = (figure) => {
		if (drawn.has(figure)) return;
		const plot = figure.querySelector(".plot"), kind = figure.dataset.kind;
		const of = () => data[figure.dataset.case || figure.closest("details").id];
		let chart;
		if (figure.dataset.overlay) chart = curves(plot, overlays[figure.dataset.overlay].map((o) => ({ name: o.name, curve: data[o.case].curve })), 280);
		else if (kind === "curve") chart = curves(plot, [{ name: "all samples", curve: of().curve }], 236);
		else if (kind === "heat") chart = heat(plot, of().heat);
		else chart = panel(plot, of().series[+figure.dataset.panel]);
		phantom.finish(figure, chart);
		drawn.set(figure, chart);
	};
	const seen = new IntersectionObserver((list) => {
		for (const e of list) if (e.isIntersecting) { seen.unobserve(e.target); draw(e.target); }
	}, { rootMargin: "400px" });
	for (const f of document.querySelectorAll("figure.chart")) seen.observe(f);

	// A link to a case opens it, and the folds around it.
	const openTarget = () => {
		const e = location.hash.length > 1 && document.getElementById(decodeURIComponent(location.hash.slice(1)));
		if (!e || !e.matches("details")) return;
		for (let d = e; d; d = d.parentElement.closest("details")) d.open = true;
		e.scrollIntoView();
		e.querySelector("summary").focus({ preventScroll: true });
	};
	addEventListener("hashchange", openTarget);
	addEventListener("click", (e) => { if (e.target.closest("a")?.hash === location.hash) openTarget(); }); // the hash does not change
	openTarget();

	// Paper has no folds. Single cases and flame graphs are printed if the reader has opened them.
	let folded = [];
	addEventListener("beforeprint", () => {
		folded = [...document.querySelectorAll(".fold:not([open])")];
		for (const d of folded) d.open = true;
		for (const f of document.querySelectorAll("figure.chart")) if (!f.closest("details:not([open])")) draw(f);
	});
	addEventListener("afterprint", () => { for (const d of folded) d.open = false; });

	// An open account moves below the scaling curve.
	for (const d of document.querySelectorAll(".accounts details")) d.addEventListener("toggle", () => d.scrollIntoView({ block: d.open ? "start" : "nearest" }));

	for (const b of document.querySelectorAll(".copy")) b.addEventListener("click", async () => {
		const code = b.parentElement.querySelector("code");
		try { await navigator.clipboard.writeText(code.textContent); b.textContent = "Copied"; } catch {
			// Where a page from a file may not write, the text is selected instead.
			getSelection().selectAllChildren(code);
			b.textContent = "Selected";
		}
		setTimeout(() => { b.textContent = "Copy"; }, 1500);
	});

	phantom.theme(() => { for (const c of drawn.values()) c.redraw(false, true); });

	// For callers that need all charts at once, such as tests.
	window.phantomDrawAll = () => {
		for (const d of document.querySelectorAll(".fold, .case")) d.open = true;
		for (const f of document.querySelectorAll("figure.chart")) draw(f);
		return drawn.size;
	};
})();
