// Colours the JSON in the editor. A text area has only one colour, so a coloured copy of its text covers it.

// A longer value would make typing slow.
const MAX_CHARACTERS = 100_000;

// The groups match a name, a string, and any other value.
const TOKEN = /("(?:[^"\\\n]|\\.)*")(?=\s*:)|("(?:[^"\\\n]|\\.)*"?)|(-?\d[\d.eE+-]*|true|false|null)/g;

function colour(text) {
  const copy = document.createDocumentFragment();
  let end = 0;
  for (const { 0: token, 1: name, 2: string, index } of text.matchAll(TOKEN)) {
    const span = document.createElement("span");
    span.className = name ? "json-name" : string ? "json-string" : "json-literal";
    span.textContent = token;
    copy.append(text.slice(end, index), span);
    end = index + token.length;
  }
  // Without a further character, an empty last line has no height.
  copy.append(`${text.slice(end)} `);
  return copy;
}

export function refresh() {
  const area = document.querySelector(".code[data-view=json] > textarea:only-child");
  if (!area) return;
  const copy = document.createElement("pre");
  copy.ariaHidden = "true";
  area.after(copy);
  area.onscroll = () => (copy.scrollTop = area.scrollTop);
  area.oninput = () => {
    copy.replaceChildren(area.value.length > MAX_CHARACTERS ? "" : colour(area.value));
    copy.hidden = !copy.textContent;
    area.onscroll();
  };
  area.oninput();
}
