//! A readable diff of two texts that consist of sections (`name {` ... `}`). It shows the changed lines with `-` and
//! `+`, below the headers of their sections.

/// Returns the diff's lines, which begin with `- `, `+ ` or two spaces. Equal texts give no lines.
pub fn lines(before: &str, after: &str) -> Vec<String> {
    let before: Vec<&str> = before.lines().collect();
    let after: Vec<&str> = after.lines().collect();
    let mut out = Vec::new();
    // The sections that are open, and whether their first lines were shown.
    let mut open: Vec<(&str, bool)> = Vec::new();
    for (sign, line) in edit_script(&before, &after) {
        if sign != ' ' {
            for (head, shown) in open.iter_mut().filter(|(_, shown)| !shown) {
                out.push(format!("  {head}"));
                *shown = true;
            }
            out.push(format!("{sign} {line}").trim_end().to_owned());
        } else if line.trim_end().ends_with('{') {
            open.push((line, false));
        } else if line.trim() == "}" {
            open.pop();
        }
    }
    out
}

/// Returns a shortest edit script: every line of both texts, marked as unchanged (' '), removed ('-') or added ('+').
fn edit_script<'a>(before: &[&'a str], after: &[&'a str]) -> Vec<(char, &'a str)> {
    // `common[i][j]` is the length of the longest common subsequence of `before[i..]` and `after[j..]`.
    let mut common = vec![vec![0_usize; after.len() + 1]; before.len() + 1];
    for i in (0..before.len()).rev() {
        for j in (0..after.len()).rev() {
            common[i][j] = if before[i] == after[j] {
                common[i + 1][j + 1] + 1
            } else {
                common[i + 1][j].max(common[i][j + 1])
            };
        }
    }
    let (mut i, mut j) = (0, 0);
    let mut script = Vec::new();
    while i < before.len() || j < after.len() {
        if i < before.len() && j < after.len() && before[i] == after[j] {
            script.push((' ', before[i]));
            (i, j) = (i + 1, j + 1);
        } else if i < before.len() && (j == after.len() || common[i + 1][j] >= common[i][j + 1]) {
            script.push(('-', before[i]));
            i += 1;
        } else {
            script.push(('+', after[j]));
            j += 1;
        }
    }
    script
}

#[cfg(test)]
mod tests {
    use super::lines;

    #[test]
    fn changed_lines_stand_below_their_sections() {
        let before = "a {\n    x: 1\n    y: 2\n}\n\nb {\n    c {\n        z: 3\n    }\n}\n";
        let after = "a {\n    x: 1\n    y: 4\n    w: 5\n}\n\nb {\n    c {\n    }\n}\n";
        assert_eq!(
            lines(before, after),
            ["  a {", "-     y: 2", "+     y: 4", "+     w: 5", "  b {", "      c {", "-         z: 3"]
        );
        assert!(lines(before, before).is_empty());
        assert_eq!(lines("", "a {\n}\n"), ["+ a {", "+ }"]);
    }
}
