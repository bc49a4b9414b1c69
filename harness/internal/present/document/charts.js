// Each function draws one kind of chart into its place, and returns it. Its comment gives the data.
phantom.kinds = {
	// {rates, lines: [{name, capacity, ns}]}
	load: (plot, data) => phantom.loadChart(plot, data, 340),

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
