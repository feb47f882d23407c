//! Draws stacks as a flame graph in SVG. The picture has no script, because a guest chooses the names in it.
//!
//! The usual library, `inferno`, has a licence that `deny.toml` does not allow.
use std::fmt::Write;

use super::Stacks;

const WIDTH: f64 = 1200.0;
const MARGIN: f64 = 10.0;
const HEADING: f64 = 40.0;
const ROW: f64 = 17.0;
/// The width of a character of the labels.
const LETTER: f64 = 6.7;
/// Narrower boxes are left out.
const BOX_MIN: f64 = 0.3;

/// One function at one depth, over adjacent stacks.
struct Frame<'a> {
    name: &'a str,
    depth: usize,
    first_sample: u64,
    samples: u64,
}

pub(super) fn svg(title: &str, stacks: &Stacks) -> String {
    let total = stacks.values().sum::<u64>().max(1) as f64;
    let scale = (WIDTH - 2.0 * MARGIN) / total;
    let mut frames = frames(stacks);
    frames.retain(|frame| frame.samples as f64 * scale >= BOX_MIN);
    let rows = frames
        .iter()
        .map(|frame| frame.depth + 1)
        .max()
        .unwrap_or(0);
    let height = HEADING + rows as f64 * ROW + MARGIN;

    let mut svg = format!(
        r##"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" font-family="monospace" font-size="11">
<rect width="100%" height="100%" fill="#fff"/>
<text x="{MARGIN}" y="24" font-size="15">{}</text>
"##,
        escaped(title)
    );
    for Frame {
        name,
        depth,
        first_sample,
        samples,
    } in frames
    {
        let (x, width) = (MARGIN + first_sample as f64 * scale, samples as f64 * scale);
        let y = height - MARGIN - (depth + 1) as f64 * ROW;
        let hue = name
            .bytes()
            .fold(0_u32, |hash, byte| hash.wrapping_mul(31) ^ u32::from(byte))
            % 45
            + 8;
        let _ = writeln!(
            svg,
            r##"<g><title>{}: {samples} ms, {:.1} %</title><rect x="{x:.1}" y="{y}" width="{width:.1}" height="16" fill="hsl({hue},90%,72%)" stroke="#fff" stroke-width=".5"/><text x="{:.1}" y="{}">{}</text></g>"##,
            escaped(name),
            100.0 * samples as f64 / total,
            x + 3.0,
            y + 12.0,
            escaped(&label(name, width))
        );
    }
    svg + "</svg>\n"
}

/// The stacks are sorted, so those that share their outer calls are adjacent.
fn frames(stacks: &Stacks) -> Vec<Frame<'_>> {
    let (mut done, mut open, mut position) = (Vec::new(), Vec::<Frame>::new(), 0);
    for (stack, samples) in stacks {
        let shared = open
            .iter()
            .zip(stack)
            .take_while(|(frame, name)| frame.name == *name)
            .count();
        done.extend(open.drain(shared..));

        let new = stack.iter().enumerate().skip(shared);
        open.extend(new.map(|(depth, name)| Frame {
            name,
            depth,
            first_sample: position,
            samples: 0,
        }));
        for frame in &mut open {
            frame.samples += samples;
        }
        position += samples;
    }
    done.extend(open);
    done
}

fn label(name: &str, width: f64) -> String {
    match ((width - 6.0) / LETTER) as usize {
        letters if letters >= name.chars().count() => name.to_owned(),
        ..4 => String::new(),
        letters => name.chars().take(letters - 1).chain(['…']).collect(),
    }
}

/// XML has no way to write the last two characters.
fn escaped(text: &str) -> String {
    let text = text
        .replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;");
    text.replace(['\u{fffe}', '\u{ffff}'], " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_caller_is_as_wide_as_its_callees_and_names_stay_text() {
        let stack = |names: &str| Vec::from_iter(names.split(' ').map(String::from));
        let stacks = Stacks::from([
            (stack("main"), 1),
            (stack("main <script>"), 2),
            (stack("main b c"), 7),
        ]);
        let svg = svg("a & b", &stacks);

        for title in [
            "main: 10 ms, 100.0 %",
            "&lt;script&gt;: 2 ms, 20.0 %",
            "b: 7 ms",
            "c: 7 ms",
        ] {
            assert_eq!(svg.matches(&format!("<title>{title}")).count(), 1, "{svg}");
        }
        assert!(
            svg.contains(r#"x="364.0""#) && !svg.contains("<script"),
            "{svg}"
        );
    }
}
