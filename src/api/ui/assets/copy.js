// A button beside each command that copies it.
import { say } from "./say.js";

// Browsers give the clipboard only to encrypted pages and to pages of this machine. Elsewhere only the old way works.
async function copied(text, code) {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    getSelection().selectAllChildren(code);
    return document.execCommand("copy");
  }
}

export function refresh() {
  for (const code of document.querySelectorAll(".commands code")) {
    if (code.nextElementSibling) continue;
    const button = document.createElement("button");
    button.type = "button";
    button.textContent = "Copy";
    button.setAttribute("aria-label", `Copy: ${code.parentElement.previousElementSibling.textContent}`);
    button.addEventListener("click", async () => {
      // Behind a proxy the page may be encrypted, which the node does not know.
      const text = code.textContent.replace(`http://${location.host}/`, `${location.origin}/`);
      const done = await copied(text, code);
      button.textContent = done ? "Copied" : "Press Ctrl+C";
      say(done ? "Copied" : "Press Control C to copy");
      setTimeout(() => (button.textContent = "Copy"), 2000);
    });
    code.after(button);
  }
}
