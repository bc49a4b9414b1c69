// Each function draws one kind of chart into its place, and returns it. Its comment gives the data.
phantom.kinds = {
	// {rates, lines: [{name, capacity, ns}]}
	load: (plot, data) => phantom.loadChart(plot, data, 340),

	// [{name, curve: {nines, ns}}]
	curves: (plot, list) => phantom.curves(plot, list, 236),

	// {title, unit, log, ends_s, lines: [{name, values}]}
	series: (plot, p) => {
		const { format, seconds, lines, table } = phantom;
		const x = { values: p.ends_s, label: "time since the start", mark: seconds, range: [0, p.ends_s.at(-1)] };
		const label = (p.title === "CPU" ? p.title : p.title.toLowerCase()) + (p.log ? ", log axis" : p.unit === "cores" ? " in cores" : "");
		const chart = lines(plot, x, { unit: p.unit, log: p.log, label }, p.lines, 236);
		table(plot, ["Until", ...p.lines.map((l) => l.name)], () => p.ends_s.map((e, i) => [seconds(e), ...p.lines.map((l) => format(l.values[i], p.unit))]));
		return chart;
	},

	// {ends_s, edges_ns, counts}, by interval and then by latency. uPlot has no heat map, so this paints a canvas.
	heat: (plot, h) => {
		const { css, make, format, short, seconds, font, logMarks, table } = phantom;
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
	},

	// {seconds, measured, forecast, low, high, label, limits: [{name, value}]}
	forecast: (plot, data) => {
		const at = data.seconds, day = 86400, step = at[1] - at[0], length = at.at(-1) - at[0];
		const mark = (s) => new Date(1000 * s).toLocaleString("en-GB", { timeZone: "UTC", day: "numeric", month: "short", ...(step < day ? { hour: "2-digit", minute: "2-digit" } : { year: "2-digit" }) });
		const count = Math.max(2, Math.floor(plot.clientWidth / 140)), unit = length > count * day && step < day ? day : step;
		const every = Math.ceil(length / count / unit) * unit, marks = [];
		for (let s = unit === step ? at[0] : Math.ceil(at[0] / day) * day; s <= at.at(-1); s += every) marks.push(s);
		const list = [{ name: "measured", values: data.measured }, { name: "forecast", values: data.forecast, low: data.low, high: data.high }];
		const chart = phantom.lines(plot, { values: at, label: "date", mark, marks }, { unit: "1", label: data.label, limits: data.limits }, list, 360);
		phantom.table(plot, ["Date", "measured", "forecast", "lower", "upper"],
			() => at.map((s, i) => [mark(s), ...[data.measured, data.forecast, data.low, data.high].map((l) => phantom.format(l[i], "1"))]));
		return chart;
	},
};
