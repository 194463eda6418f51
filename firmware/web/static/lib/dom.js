// Makes and updates elements. Text from the cluster enters the page as text nodes only.

const SVG_TAGS = new Set(["svg", "circle", "path", "rect"]);
/** The browser or a click sets these, so an update leaves them alone. */
const STATE_ATTRIBUTES = new Set(["open", "aria-busy"]);

/** @type {(child: Child) => Node[]} */
function nodesOf(child) {
  if (Array.isArray(child)) return child.flatMap(nodesOf);
  if (child instanceof Node) return [child];
  return child || child === 0 ? [new Text(String(child))] : [];
}

/**
 * An attribute or a child that is false or undefined is left out. A function is an event handler.
 * @template {string} Tag
 * @param {Tag} tag
 * @param {Attributes} attributes
 * @param {...Child} children
 * @returns {Tag extends keyof HTMLElementTagNameMap ? HTMLElementTagNameMap[Tag] : SVGElement}
 */
export function element(tag, attributes, ...children) {
  const made = SVG_TAGS.has(tag)
    ? document.createElementNS("http://www.w3.org/2000/svg", tag)
    : document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") Object.assign(made, {[name]: value});
    else if (value === true) made.setAttribute(name, "");
    else if (value !== false && value !== undefined) made.setAttribute(name, String(value));
  }
  made.append(...nodesOf(children));
  return /** @type {any} */ (made);
}

/** @type {(parent: Element, ...children: Child[]) => void} */
export const fill = (parent, ...children) => parent.replaceChildren(...nodesOf(children));

/** @type {(node: Node) => string} */
const identityOf = (node) => `${node.nodeName} ${node instanceof HTMLElement && node.dataset.key}`;

/** @type {(shown: Node, wanted: Node) => void} */
function patch(shown, wanted) {
  if (!(shown instanceof Element && wanted instanceof Element)) {
    if (shown.nodeValue !== wanted.nodeValue) shown.nodeValue = wanted.nodeValue;
    return;
  }
  for (const name of new Set([...shown.getAttributeNames(), ...wanted.getAttributeNames()])) {
    const value = wanted.getAttribute(name);
    if (STATE_ATTRIBUTES.has(name) || value === shown.getAttribute(name)) continue;
    if (value === null) shown.removeAttribute(name);
    else shown.setAttribute(name, value);
  }
  if (shown instanceof HTMLElement && wanted instanceof HTMLElement) shown.onclick = wanted.onclick;
  patchChildren(shown, [...wanted.childNodes]);
}

/** @type {(parent: Element, children: Node[]) => void} */
function patchChildren(parent, children) {
  const unused = [...parent.childNodes];
  for (const wanted of children) {
    const index = unused.findIndex((node) => identityOf(node) === identityOf(wanted));
    if (index < 0) {
      parent.insertBefore(wanted, unused[0] ?? null);
      continue;
    }
    for (const skipped of unused.splice(0, index)) skipped.remove();
    patch(unused.shift(), wanted);
  }
  for (const node of unused) node.remove();
}

/** @type {WeakMap<Element, () => Child>} */
const renderers = new WeakMap();

/**
 * A region that redraw() keeps current. Focus, selection and scroll positions in it stay. Siblings
 * that come and go need a data-key. It must hold no form control and no other live region.
 * @param {() => Child} render
 */
export function live(render) {
  const region = element("div", {class: "live"}, render());
  renderers.set(region, render);
  return region;
}

export function redraw() {
  for (const region of document.querySelectorAll(".live")) {
    try {
      patchChildren(region, nodesOf(renderers.get(region)()));
    } catch (error) {
      fill(region, "This part of the page cannot be shown.");
      reportError(error);
    }
  }
}
