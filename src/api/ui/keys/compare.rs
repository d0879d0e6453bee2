//! Two texts side by side: the lines that differ are marked.

/// A line, and whether the other text lacks it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Line {
    pub(super) text: String,
    pub(super) differs: bool,
}

/// The lines of `text`. All lines between the beginning and the end that both texts share count as different.
pub(super) fn compared(text: &str, other: &str) -> Vec<Line> {
    let (lines, others): (Vec<&str>, Vec<&str>) = (text.lines().collect(), other.lines().collect());
    let head = lines.iter().zip(&others).take_while(|(a, b)| a == b).count();
    let rest = lines.len().min(others.len()) - head;
    let tail = lines.iter().rev().zip(others.iter().rev()).take(rest).take_while(|(a, b)| a == b).count();
    let changed = head..lines.len() - tail;
    let line = |(at, text): (usize, &&str)| Line { text: (*text).to_owned(), differs: changed.contains(&at) };
    lines.iter().enumerate().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_differs_is_marked() {
        let marks = |a, b| compared(a, b).iter().map(|line| u8::from(line.differs)).collect::<Vec<_>>();
        assert_eq!(marks("a\nb\nc", "a\nx\ny\nc"), [0, 1, 0]);
        assert_eq!(marks("a\na", "a"), [0, 1]);
        assert_eq!(marks("a", "a\na"), [0]);
        assert_eq!(marks("a\nb", "a\nb"), [0, 0]);
        assert_eq!(marks("a", ""), [1]);
    }
}
