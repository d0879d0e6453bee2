// Completions and syntax hints for a line of the console, from the node's command table.

// Words that the table does not have: the console answers them by itself.
const OWN = [
  { name: "CLEAR", syntax: "", summary: "Clears the console", runs: true },
  { name: "HELP", syntax: "[command | @group]", summary: "Shows the syntax of commands", runs: true },
];

const KEYWORD = /^[A-Z][A-Z0-9_-]*$/;

// The finished words of a line, and the word that is being typed. A quote may still be open.
function split(line) {
  const words = [...line.matchAll(/(?:[^\s"']|"(?:\\.|[^"])*"?|'(?:\\'|[^'])*'?)+/g)];
  const last = words.at(-1);
  const partial = last && last.index + last[0].length === line.length ? words.pop()[0] : "";
  return { words: words.map(([word]) => word.toUpperCase()), partial };
}

// The words of a syntax as a graph: each has the words that may follow it. Returns the first ones.
//
//   key value [NX | XX] <LEFT | RIGHT> [key ...]
function graph(tokens) {
  let at = 0;
  // Reads up to a bar or a closing bracket. `ends` are the words before; returns the words that can be last.
  function sequence(ends) {
    const start = { next: [] };
    ends = [...ends, start];
    // Options that follow each other may come in any order.
    let run = [];
    while (at < tokens.length && !"|]>".includes(tokens[at].text)) {
      const token = tokens[at++];
      if (token.text === "...") {
        ends.forEach((end) => end !== start && end.next.push(...start.next));
      } else if ("[<".includes(token.text)) {
        const [head, inner] = [{ next: [] }, []];
        do inner.push(...sequence([...ends, head]));
        while (tokens[at++]?.text === "|");
        const isOption = token.text === "[" && head.next.every((word) => KEYWORD.test(word.text));
        run = isOption ? run : [];
        inner.forEach((end) => end.next.push(...run));
        if (isOption) run.push(...head.next);
        ends = [...new Set([...inner.filter((end) => end !== head), ...(token.text === "[" ? ends : [])])];
      } else {
        ends.forEach((end) => end.next.push(token));
        [ends, run] = [[token], []];
      }
    }
    return ends.filter((end) => end !== start);
  }
  const root = { next: [] };
  sequence([root]);
  return root.next;
}

// The parts of a syntax, and those of them that can stand after these arguments.
function expected(syntax, args) {
  const parts = syntax.split(/([[\]<>|]|\s+)/).filter(Boolean).map((text) => ({ text, next: [] }));
  let next = graph(parts.filter(({ text }) => text.trim()));
  for (const arg of args) {
    const keywords = next.filter(({ text }) => text === arg);
    const taken = keywords.length ? keywords : next.filter(({ text }) => !KEYWORD.test(text));
    next = [...new Set(taken.flatMap((word) => word.next))];
  }
  return { parts, next };
}

// Returns the command of a line, the parts of its syntax with the current ones marked, and the completions of its last word.
export function advise(table, line) {
  const commands = [...table, ...OWN];
  const { words, partial } = split(line);
  const typed = partial.toUpperCase();
  const named = (names) => commands.find(({ name }) => name === names.join(" "));
  const starting = (before) => {
    const prefix = [...before, typed].join(" ");
    const found = commands.filter(({ name }) => name.startsWith(prefix) && name.split(" ").length === before.length + 1);
    found.sort((a, b) => b.runs - a.runs || (a.name < b.name ? -1 : 1));
    return found.map((command) => ({ ...command, word: command.name.split(" ").at(-1) }));
  };
  if (!words.length) return { partial, command: named([typed]), parts: [{ text: named([typed])?.syntax ?? "" }], choices: typed ? starting([]) : [] };
  const command = named(words.slice(0, 2)) ?? named(words.slice(0, 1));
  if (!command) return { partial, parts: [], choices: [] };
  const args = words.slice(command.name.split(" ").length);
  const { parts, next } = expected(command.syntax, args);
  const keywords = next.filter(({ text }) => KEYWORD.test(text) && text.startsWith(typed));
  const current = next.filter((word) => keywords.includes(word) || !KEYWORD.test(word.text));
  let choices = typed ? [...new Set(keywords.map(({ text }) => text))].map((word) => ({ name: word, word, runs: true })) : [];
  if (words.length === 1) choices = [...(command.name === "HELP" ? (typed ? starting([]) : []) : starting(words)), ...choices];
  return { partial, command, parts: parts.map((part) => ({ text: part.text, isCurrent: current.includes(part) })), choices };
}
