// The form of a key: whether it holds edits that are not saved yet.
const edited = "form[data-guard][data-edited]";

export const isEdited = () => Boolean(document.querySelector(edited));

export const mayLeave = () => !isEdited() || confirm("Leave without saving your changes?");

export const markEdited = () => document.querySelector("form[data-guard]")?.setAttribute("data-edited", "");

export function start() {
  document.addEventListener("input", ({ target }) => {
    if (!target.form?.matches("[data-guard]")) return;
    target.form.dataset.edited = "";
    // A number takes precedence over the key's deadline.
    const deadline = target.form.elements.keep ?? target.form.elements.until;
    if (target.name === "ttl" && deadline) deadline.checked = !target.value;
  });
  addEventListener("beforeunload", (event) => isEdited() && event.preventDefault());
}
