//! Finds the known name that a mistyped one stands for. Every suggestion of a name follows this one rule.
//!
//! Names often share a prefix, a schema or a suffix, which says nothing about their likeness. So only the words in
//! which two names differ are compared.

/// Shorter words, such as `eu` and `us`, differ on purpose.
const SHORTEST_WORD: usize = 3;
/// Two typos are accepted only in this many letters, and only if they lie apart. Side by side they make another word, as
/// in `importer` and `exporter`.
const LETTERS_FOR_TWO_TYPOS: usize = 8;
const STRETCH_OF_TWO_TYPOS: usize = 5;

/// The one candidate that differs from `typed` only in case, in separators or by a typo.
///
/// `None` if there is none, or if several are equally near.
pub(crate) fn nearest<'a>(typed: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let typed_words = words(typed);
    let mut near: Vec<(usize, &str)> =
        candidates.into_iter().filter_map(|name| Some((typos(&typed_words, &words(name))?, name))).collect();
    near.sort_unstable();
    near.dedup();

    match near[..] {
        [(fewest, _), (next, _), ..] if fewest == next => None,
        [(_, name), ..] => Some(name),
        [] => None,
    }
}

/// How many typos turn one name into the other. `None` if they are different names.
fn typos(one: &[String], other: &[String]) -> Option<usize> {
    let (one, other) = without_common_ends(one, other);
    let (one, other) = (one.concat(), other.concat());
    if one == other {
        return Some(0);
    }

    let one_letters = Vec::from_iter(one.chars());
    let other_letters = Vec::from_iter(other.chars());
    let (one_stretch, other_stretch) = without_common_ends(&one_letters, &other_letters);
    let stretch = one_stretch.len().max(other_stretch.len());
    let length = one_letters.len().max(other_letters.len());
    let allowed = if length >= LETTERS_FOR_TWO_TYPOS && stretch >= STRETCH_OF_TWO_TYPOS { 2 } else { 1 };

    // Numbers tell versions, tenants and shards apart.
    let has_other_number = !one.matches(char::is_numeric).eq(other.matches(char::is_numeric));
    // Comparing the lengths first keeps a huge input from being slow.
    if length < SHORTEST_WORD || has_other_number || one_letters.len().abs_diff(other_letters.len()) > allowed
    {
        return None;
    }
    Some(strsim::osa_distance(&one, &other)).filter(|typos| *typos <= allowed)
}

/// The words of a name, in lowercase. Each begins after a separator, or at a capital that follows no capital.
fn words(name: &str) -> Vec<String> {
    let letters = Vec::from_iter(name.chars());
    let parts = letters.split(|letter| !letter.is_alphanumeric());
    let words =
        parts.flat_map(|part| part.chunk_by(|letter, next| letter.is_uppercase() || !next.is_uppercase()));
    words.map(|word| String::from_iter(word).to_lowercase()).collect()
}

fn without_common_ends<'a, T: PartialEq>(one: &'a [T], other: &'a [T]) -> (&'a [T], &'a [T]) {
    let start = one.iter().zip(other).take_while(|(a, b)| a == b).count();
    let (one, other) = (&one[start..], &other[start..]);

    let end = one.iter().rev().zip(other.iter().rev()).take_while(|(a, b)| a == b).count();
    (&one[..one.len() - end], &other[..other.len() - end])
}

#[cfg(test)]
mod tests {
    use super::nearest;

    #[test]
    fn a_typo_another_case_or_another_separator_finds_the_name() {
        for (typed, meant) in [
            ("WorkDir", "work_dir"),
            ("workdir", "work_dir"),
            ("comand", "command"),
            ("fad", "fed"),
            ("//shop/ordres", "//shop/orders"),
            ("//shpo/orders", "//shop/orders"),
            ("/shop/orders ", "//shop/orders"),
            ("dbo.OrdersQueue", "dbo.OrderQueue"),
            ("mesagesperreplika", "messagesPerReplica"),
            ("//магазин/закзы", "//магазин/заказы"),
        ] {
            assert_eq!(nearest(typed, ["other", meant, meant]), Some(meant), "{typed}");
        }
    }

    #[test]
    fn a_common_prefix_schema_or_suffix_is_no_likeness() {
        for (typed, known) in [
            ("//shop/nowhere", "//shop/orders"),
            ("//example.com/accounting/eu", "//example.com/accounting/us"),
            ("//shop/a", "//shop/b"),
            ("//shop/orders/v2", "//shop/orders/v1"),
            ("//shop/orders2", "//shop/orders"),
            ("//shop/orders/x", "//shop/orders"),
            ("//tenant/1002", "//tenant/1001"),
            ("//sms/service", "//mail/service"),
            ("//shop/unsubscribe", "//shop/subscribe"),
            ("Shop.dbo.BillingQueue", "Shop.dbo.ShippingQueue"),
            ("dbo.customerimportqueue", "dbo.customerexportqueue"),
            ("locktimeout", "logintimeout"),
            ("", "a"),
        ] {
            assert_eq!(nearest(typed, [known]), None, "{typed}");
        }
    }

    #[test]
    fn the_nearer_name_wins_and_a_tie_is_not_guessed() {
        assert_eq!(nearest("Mail", ["main", "mail"]), Some("mail"));
        assert_eq!(nearest("maid", ["main", "mail"]), None);
    }
}
