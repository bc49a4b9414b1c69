// A click on a frame widens it to its panel. A click on a caller zooms out.
for (const panel of document.currentScript.parentNode.querySelectorAll(".panel")) {
	const padding = 3, columnWidth = 6.7;
	const frames = [...panel.children].map(g => {
		const [, rect, text] = g.children;
		const [x, y, width] = ["x", "y", "width"].map(name => +rect.getAttribute(name));
		return {g, rect, text, x, y, width};
	});
	const fitLabel = (name, columns) => {
		if (columns < 3) return "";
		if (name.length > columns) name = name.slice(name.indexOf(".") + 1);
		return name.length > columns ? name.slice(0, columns - 1) + "\u2026" : name;
	};
	const contains = (outer, inner) => Math.abs(inner.x + inner.width / 2 - outer.x - outer.width / 2) < outer.width / 2;
	const zoom = target => {
		const full = frames[0].width, scale = full / target.width;
		for (const f of frames) {
			const isCaller = f.y < target.y;
			const x = isCaller ? 0 : (f.x - target.x) * scale, width = isCaller ? full : f.width * scale;
			f.g.style.display = (isCaller ? contains(f, target) : contains(target, f)) ? "" : "none";
			f.g.style.opacity = isCaller ? 0.6 : 1;
			f.rect.setAttribute("x", x);
			f.rect.setAttribute("width", width);
			f.text.setAttribute("x", x + padding);
			f.text.textContent = fitLabel(f.g.dataset.name, Math.floor((width - 2 * padding) / columnWidth));
		}
	};
	for (const f of frames) f.g.addEventListener("click", () => zoom(f));
	panel.style.cursor = "pointer";
}
