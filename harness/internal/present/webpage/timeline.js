// Charts over one time axis, with what happened behind each of them.
phantom.timeline = (() => {
	"use strict";
	const { css, make, format, font, lines, table, finish } = phantom;

	// paint draws marks, {kind, text, from, to} each, of which to is null as long as it lasts. now is the end of the data.
	const paint = (u, all, now) => {
		const c = u.ctx, { left, top, width, height } = u.bbox, dpr = devicePixelRatio || 1;
		const x = (t) => Math.min(Math.max(u.valToPos(t, "x", true), left), left + width);
		const [soft, open, missed, hit, other, work] = ["--soft", "--open", "--missed", "--hit", "--s3", "--s4"].map(css);
		const write = (text, from, to, y, colour) => {
			c.fillStyle = colour;
			for (let t = text; t; t = t.slice(0, -1)) {
				const shown = t === text ? t : t + "…";
				if (c.measureText(shown).width <= to - from) { if (t === text || t.length > 2) c.fillText(shown, from, y); return; }
			}
		};
		const room = (m, i) => { // until the next text
			const next = all.find((o, k) => k > i && o.kind === m.kind);
			return (next ? x(next.from) : left + width + 16 * dpr) - 4 * dpr;
		};
		c.save();
		c.font = font(10 * dpr);
		c.textBaseline = "bottom";
		c.textAlign = "left";
		all.forEach((m, i) => {
			const from = x(m.from), to = x(m.to == null ? Math.max(now, m.from) : m.to);
			const bar = (colour, y, least, high) => {
				c.fillStyle = colour;
				c.fillRect(from, y, Math.max(to - from, least * dpr), high);
			};
			if (m.kind === "phase") {
				c.fillStyle = soft;
				if (m.from > 0) c.fillRect(from, top - 14 * dpr, dpr, height + 14 * dpr);
				write(m.text, from + 4 * dpr, room(m, i), top - 14 * dpr, soft);
			} else if (m.kind === "fault") {
				bar(hit, top, 1, height);
				bar(open, top, 2, 2 * dpr);
				write(m.text, from, room(m, i), top - dpr, open);
			} else if (m.kind === "lost") {
				bar(missed, top + height + dpr, 2, 3 * dpr);
			} else if (m.kind === "work") {
				bar(work, top + height - 4 * dpr, 2, 4 * dpr);
			} else {
				bar(other, top + height - 13 * dpr, 3, 9 * dpr);
			}
		});
		c.restore();
	};

	const names = { phase: "start of a measurement", fault: "fault", event: "server event", work: "flush or compaction", lost: "service level missed" };
	// markKey lists what marks mean that there are, and the run whose range stands behind the lines.
	phantom.markKey = (list, all, earlier) => list.replaceChildren(...[
		...Object.keys(names).filter((k) => all.some((m) => m.kind === k)).map((k) => [k, names[k]]), ...(earlier ? [["earlier", "range of " + earlier]] : []),
	].map(([kind, text]) => make("li", {}, make("span", { className: kind }), text)));

	const unitLabels = { "/s": "per second", 1: "number", B: "bytes", "B/s": "bytes per second", cores: "CPUs" };

	// timeline draws charts, a {title, unit, lines, limits} each, whose lines are {name, value} with the value of a point; low and high beside it
	// bound a band. A point is at x. mark formats a moment. The method show replaces the points, the marks, and the range of the axis.
	return (place, charts, { label, mark }) => {
		const x = { label, mark, range: [0, 1] };
		let points = [], marks = [];
		const values = (chart) => chart.lines.map((l) => ({
			name: l.name, values: points.map(l.value), ...(l.low ? { low: points.map(l.low), high: points.map(l.high) } : {}),
		}));
		const plots = charts.map((chart) => {
			const plot = make("div", { className: "plot" }), figure = make("figure", { className: "chart" }, make("figcaption", { textContent: chart.title }), plot);
			place.append(figure);
			const isTime = chart.unit === "ns", number = (v) => format(v, chart.unit);
			const drawn = lines(plot, { ...x, values: [], get range() { return x.range; } }, { unit: chart.unit, log: isTime, whole: chart.unit === "1", label: isTime ? "time, log axis" : unitLabels[chart.unit] || chart.unit, limits: chart.limits }, values(chart), 236,
				{ key: "time", padding: [30, 16, 0, 0], hooks: { drawClear: [(u) => paint(u, marks, points.length ? points.at(-1).at : 0)] } });
			table(plot, ["Until", ...chart.lines.map((l) => l.name)], () => points.map((p) => [mark(p.at), ...chart.lines.map((l) => number(l.value(p)))]));
			finish(figure, drawn);
			return drawn;
		});
		return {
			show: (nowPoints, nowMarks, range) => {
				[points, marks, x.range] = [nowPoints, nowMarks, range];
				const at = points.map((p) => p.at);
				plots.forEach((p, i) => p.show(at, values(charts[i])));
			},
			redraw: () => { for (const p of plots) p.redraw(false, true); },
		};
	};
})();
