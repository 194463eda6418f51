// Changes the page without loading it again, so that the cluster's data stay.

/** @type {(...segments: string[]) => string} */
export const pathOf = (...segments) => `/${segments.map(encodeURIComponent).join("/")}`;

/** @param {string} path */
export function navigate(path) {
  if (path !== location.pathname) history.pushState(null, "", path);
  dispatchEvent(new PopStateEvent("popstate"));
}

/** @param {(segments: string[]) => void} show */
export function startRouter(show) {
  const route = () => show(location.pathname.split("/").filter(Boolean).map(decodeURIComponent));
  addEventListener("popstate", route);
  addEventListener("click", (event) => {
    const path = /** @type {Element} */ (event.target).closest("a")?.getAttribute("href");
    if (!path?.startsWith("/") || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    navigate(path);
  });
  route();
}
