// Switches between light and dark without a reload. The server remembers the choice in a cookie, so the next page has
// it from its first line on. Choosing the system's own theme follows the system again.
export function start() {
  document.addEventListener("submit", (event) => {
    if (!event.target.matches(".theme")) return;
    event.preventDefault();
    const system = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
    const theme = event.submitter.value === system ? "" : event.submitter.value;
    if (theme) document.documentElement.dataset.theme = theme;
    else delete document.documentElement.dataset.theme;
    // The button that was pressed has made room for the other one.
    [...event.target.querySelectorAll("button")].find((button) => button.checkVisibility())?.focus();
    fetch(event.target.action, { method: "POST", body: new URLSearchParams({ theme }), redirect: "manual" });
  });
}
