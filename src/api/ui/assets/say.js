// Makes screen readers read a text out without moving the focus.
export function say(text) {
  const said = document.getElementById("said");
  // Screen readers ignore the same text twice in a row.
  said.textContent = said.textContent === text ? `${text}\u00a0` : text;
}
