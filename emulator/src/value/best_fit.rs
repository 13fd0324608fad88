//! The characters that Windows substitutes for those that code page 1252 lacks.
//!
//! The pairs are Microsoft's data, published by the Unicode Consortium as `WindowsBestFit/bestfit1252.txt`.

use std::collections::HashMap;
use std::sync::LazyLock;

/// Each character is followed by its substitute.
const PAIRS: &str = "\
    ĀAāaĂAăaĄAąaĆCćcĈCĉcĊCċcČCčcĎDďdĐÐđdĒEēeĔEĕeĖEėeĘEęeĚEěeĜGĝgĞGğgĠGġgĢGģgĤHĥhĦHħhĨIĩiĪIīiĬIĭiĮIįi\
    İIıiĴJĵjĶKķkĹLĺlĻLļlĽLľlŁLłlŃNńnŅNņnŇNňnŌOōoŎOŏoŐOőoŔRŕrŖRŗrŘRřrŚSśsŜSŝsŞSşsŢTţtŤTťtŦTŧtŨUũuŪUūu\
    ŬUŭuŮUůuŰUűuŲUųuŴWŵwŶYŷyŹZźzŻZżzƀbƉÐƑƒƗIƚlƟOƠOơoƫtƮTƯUưuƶzǀ|ǃ!ǍAǎaǏIǐiǑOǒoǓUǔuǕUǖuǗUǘuǙUǚuǛUǜuǞA\
    ǟaǤGǥgǦGǧgǨKǩkǪOǫoǬOǭoǰjɡgʹ'ʺ\"ʼ'˄^ˈ'ˉ¯ˊ´ˋ`ˍ_˚°\u{300}`\u{301}´\u{302}^\u{303}~\u{304}¯\u{305}¯\
    \u{308}¨\u{30a}°\u{30e}\"\u{327}¸\u{331}_\u{332}_\u{37e};ΓGΘTΣSΦFΩOαaβßδdεeμµπpσsτtφfһh։:٪%\
    \u{2000} \u{2001} \u{2002} \u{2003} \u{2004} \u{2005} \u{2006} ‐-‑-‗=․·′'‵`⁄/⁰°⁴4⁵5⁶6⁷7⁸8ⁿn₀0₁1\
    ₂2₃3₄4₅5₆6₇7₈8₉9₡¢₤£₧PℂCℇEℊgℋHℌHℍHℎhℐIℑIℒLℓlℕN℘PℙPℚQℛRℜRℝRℤZℨZ\u{212a}K\u{212b}ÅℬBℭC℮eℯeℰEℱFℳMℴo\
    ∅Ø−-∓±∕/∖\\∗*∘°∙·√v∞8∣|∩n∶:∼~≈˜≡=≤=≥=≪«≫»⋅·⌂¦⌃^⌐¬⌠(⌡)\u{2329}<\u{232a}>─-│¦┌+┐+└+┘+├+┤¦┬-┴-┼+═-\
    ║¦╒+╓+╔+╕+╖+╗+╘+╙+╚+╛+╜+╝+╞¦╟¦╠¦╡¦╢¦╣¦╤-╥-╦-╧-╨-╩-╪+╫+╬+▀¯▄_█¦▌¦▐¦░¦▒¦▓¦■¦☼¤❘|\u{3000} 〈<〉>《«》»\
    〚[〛]・·";

/// The distance between the fullwidth forms and ASCII.
const FULLWIDTH: u32 = 0xFEE0;

/// The substitute for a character that the code page lacks.
pub(super) fn substitute(lacking: char) -> char {
    static SUBSTITUTES: LazyLock<HashMap<char, char>> =
        LazyLock::new(|| PAIRS.chars().step_by(2).zip(PAIRS.chars().skip(1).step_by(2)).collect());
    let similar = match lacking {
        '\u{ff01}'..='\u{ff5e}' => char::from_u32(u32::from(lacking) - FULLWIDTH),
        _ => SUBSTITUTES.get(&lacking).copied(),
    };
    similar.unwrap_or('?')
}
