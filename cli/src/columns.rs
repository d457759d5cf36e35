//! Lines up the columns of the status. crm_mon separates them with tabs, which line up only for names of like length.

use textwrap::core::display_width;

const GAP: usize = 3;

/// Replaces the tabs in the items of each paragraph with spaces.
pub fn align(text: &str) -> String {
    Vec::from_iter(text.split("\n\n").map(align_paragraph)).join("\n\n")
}

fn align_paragraph(text: &str) -> String {
    let mut widths: Vec<usize> = Vec::new();
    for (cells, _) in text.split('\n').filter_map(split_item) {
        for (column, cell) in cells.split('\t').enumerate() {
            widths.resize(widths.len().max(column + 1), 0);
            widths[column] = widths[column].max(display_width(cell));
        }
    }
    let aligned = text.split('\n').map(|line| {
        let Some((cells, last)) = split_item(line) else { return line.to_owned() };
        let padded = cells
            .split('\t')
            .zip(&widths)
            .map(|(cell, width)| cell.to_owned() + &" ".repeat(width + GAP - display_width(cell)));
        String::from_iter(padded) + last.trim_start()
    });
    Vec::from_iter(aligned).join("\n")
}

/// Splits an item of a list before its last cell, which needs no padding.
fn split_item(line: &str) -> Option<(&str, &str)> {
    line.rsplit_once('\t').filter(|_| line.trim_start().starts_with("* "))
}

#[cfg(test)]
mod tests {
    #[test]
    fn each_paragraph_has_its_own_columns() {
        let text =
            "  * a\t(long):\t Started\n  * Group:\n    * üb\t(x):\t Stopped\n\n  * t\tgranted\nlog\tline\n";
        let expected = "  * a      (long):   Started\n  * Group:\n    * üb   (x):      Stopped\n\n  * t   granted\nlog\tline\n";
        assert_eq!(super::align(text), expected);
    }
}
