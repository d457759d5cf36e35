//! A readable diff of two texts that consist of sections (`name {` ... `}`). It shows the changed lines with `-` and
//! `+`, below the headers of their sections.

#[derive(Clone, Copy)]
enum Edit {
    Unchanged,
    Removed,
    Added,
}

/// A section that contains the current line.
struct OpenSection<'a> {
    header: &'a str,
    is_shown: bool,
}

/// Returns the diff's lines, which begin with `- `, `+ ` or two spaces. Equal texts give no lines.
pub fn lines(before: &str, after: &str) -> Vec<String> {
    let before: Vec<&str> = before.lines().collect();
    let after: Vec<&str> = after.lines().collect();
    let mut diff = Vec::new();
    let mut open_sections: Vec<OpenSection<'_>> = Vec::new();
    for (edit, line) in edit_script(&before, &after) {
        let sign = match edit {
            Edit::Removed => '-',
            Edit::Added => '+',
            Edit::Unchanged => {
                track_sections(&mut open_sections, line);
                continue;
            }
        };
        for section in open_sections.iter_mut().filter(|section| !section.is_shown) {
            diff.push(format!("  {}", section.header));
            section.is_shown = true;
        }
        diff.push(format!("{sign} {line}").trim_end().to_owned());
    }
    diff
}

/// Updates `open_sections` if the line begins or ends a section.
fn track_sections<'a>(open_sections: &mut Vec<OpenSection<'a>>, line: &'a str) {
    if line.trim_end().ends_with('{') {
        open_sections.push(OpenSection { header: line, is_shown: false });
    } else if line.trim() == "}" {
        open_sections.pop();
    }
}

/// Returns a shortest edit script, which contains every line of both texts. Removed lines precede their replacements.
fn edit_script<'a>(before: &[&'a str], after: &[&'a str]) -> Vec<(Edit, &'a str)> {
    let common = common_subsequence_lengths(before, after);
    let (mut i, mut j) = (0, 0);
    let mut script = Vec::new();
    while i < before.len() && j < after.len() {
        if before[i] == after[j] {
            script.push((Edit::Unchanged, before[i]));
            (i, j) = (i + 1, j + 1);
        } else if common[i + 1][j] >= common[i][j + 1] {
            script.push((Edit::Removed, before[i]));
            i += 1;
        } else {
            script.push((Edit::Added, after[j]));
            j += 1;
        }
    }
    script.extend(before[i..].iter().map(|line| (Edit::Removed, *line)));
    script.extend(after[j..].iter().map(|line| (Edit::Added, *line)));
    script
}

/// Returns a table in which `[i][j]` is the length of the longest common subsequence of `before[i..]` and `after[j..]`.
fn common_subsequence_lengths(before: &[&str], after: &[&str]) -> Vec<Vec<usize>> {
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
    common
}

#[cfg(test)]
mod tests {
    use super::lines;

    #[test]
    fn changed_lines_are_shown_below_their_sections() {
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
