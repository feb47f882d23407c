//! Shows the value of a constant in the unit that its type or its name implies.

const SECOND_NS: u128 = 1_000_000_000;

/// Units with their sizes, from large to small.
type Units = &'static [(&'static str, u128)];

const SIZES: Units = &[
    ("GiB", 1 << 30),
    ("MiB", 1 << 20),
    ("KiB", 1 << 10),
    ("bytes", 1),
];
const TIMES: Units = &[
    ("d", 86_400 * SECOND_NS),
    ("h", 3_600 * SECOND_NS),
    ("min", 60 * SECOND_NS),
    ("s", SECOND_NS),
    ("ms", 1_000_000),
    ("µs", 1_000),
    ("ns", 1),
];

/// `numbers` is the result of `expression::evaluate`.
pub(super) fn show(name: &str, kind: &str, numbers: &[u128]) -> String {
    if let [first, last] = numbers
        && kind.contains("Range")
    {
        return format!("{first} to {last}");
    }

    let has = |words: &str| format!("_{name}_").contains(&format!("_{words}_"));
    let one = |&number: &u128| {
        if kind.contains("Duration") || has("NS") {
            scaled(number, TIMES)
        } else if has("BYTES_PER_S") || has("BYTES_PER_SECOND") {
            format!("{}/s", scaled(number, SIZES))
        } else if has("BYTES") {
            scaled(number, SIZES)
        } else if has("KIB") {
            scaled(number << 10, SIZES)
        } else if has("MS") {
            scaled(number * 1_000_000, TIMES)
        } else if has("S") {
            scaled(number * SECOND_NS, TIMES)
        } else if has("PERCENT") {
            format!("{number} %")
        } else {
            grouped(number)
        }
    };
    Vec::from_iter(numbers.iter().map(one)).join(", ")
}

/// Uses the largest unit that needs no fraction.
fn scaled(number: u128, units: Units) -> String {
    let exact = units.iter().find(|(_, size)| number.is_multiple_of(*size));
    let (unit, size) = exact.expect("the last unit is 1");
    format!("{} {unit}", grouped(number / size))
}

fn grouped(number: u128) -> String {
    match number {
        0..1_000 => number.to_string(),
        _ => format!("{},{:03}", grouped(number / 1_000), number % 1_000),
    }
}

#[test]
fn the_name_or_the_type_selects_the_unit() {
    assert_eq!(show("A_BYTES_MAX", "u64", &[1_536 << 20]), "1,536 MiB");
    assert_eq!(show("A_BYTES_PER_S", "u32", &[8 << 10]), "8 KiB/s");
    assert_eq!(show("A", "Duration", &[90 * SECOND_NS]), "90 s");
    assert_eq!(show("A_DELAYS_S", "&[u64]", &[1, 300]), "1 s, 5 min");
    assert_eq!(show("A", "RangeInclusive<u16>", &[1, 2_000]), "1 to 2000");
    assert_eq!(show("DNS_MAX", "usize", &[1_000_001]), "1,000,001");
}
