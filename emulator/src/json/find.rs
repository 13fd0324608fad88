//! Follows a path through a JSON text. The text after the value that is found is not read.

use super::fault::JsonFault;
use super::path::JsonStep;
use super::read::{Reader, Span, decoded, document};

/// The value at the end of a path.
///
/// # Errors
/// 13606, 13609 for the part of the text that had to be read.
pub(crate) fn find(units: &[u16], steps: &[JsonStep]) -> Result<Option<Span>, JsonFault> {
    let mut reader = Reader::new(units);
    reader.blanks();
    if !matches!(reader.next(), Some(b'{' | b'[')) {
        return Err(reader.fault());
    }
    let found = follow(&mut reader, steps)?;
    if found.is_none() && !steps.is_empty() {
        // If an object was read to its end without finding the name, the rest of the text is validated too.
        let is_object = reader.at > 0 && units.get(reader.at - 1) == Some(&u16::from(b'}'));
        if is_object {
            document(units)?;
        }
    }
    Ok(found)
}

/// The value at the end of a path that starts at a value of a text known to be valid.
///
/// # Errors
/// As [`find`].
pub(crate) fn find_from(units: &[u16], from: Span, steps: &[JsonStep]) -> Result<Option<Span>, JsonFault> {
    let mut reader = Reader { units, at: from.start, depth: 0 };
    follow(&mut reader, steps)
}

fn follow(reader: &mut Reader<'_>, steps: &[JsonStep]) -> Result<Option<Span>, JsonFault> {
    for step in steps {
        reader.blanks();
        let there = match (step, reader.next()) {
            (JsonStep::Name(name), Some(b'{')) => enter_object(reader, name)?,
            (JsonStep::Index(index), Some(b'[')) => enter_array(reader, *index)?,
            _ => return Ok(None),
        };
        if !there {
            return Ok(None);
        }
    }
    reader.value().map(Some)
}

/// Goes to the value of the first member of that name.
fn enter_object(reader: &mut Reader<'_>, wanted: &[u16]) -> Result<bool, JsonFault> {
    reader.at += 1;
    reader.blanks();
    while reader.next() != Some(b'}') {
        let name = reader.name()?;
        if decoded(&reader.units[name.start + 1..name.end - 1], false) == wanted {
            return Ok(true);
        }
        reader.value()?;
        next_entry(reader, b'}')?;
    }
    reader.at += 1;
    Ok(false)
}

fn enter_array(reader: &mut Reader<'_>, wanted: usize) -> Result<bool, JsonFault> {
    reader.at += 1;
    reader.blanks();
    let mut index = 0;
    while reader.next() != Some(b']') {
        if index == wanted {
            return Ok(true);
        }
        reader.value()?;
        next_entry(reader, b']')?;
        index += 1;
    }
    reader.at += 1;
    Ok(false)
}

/// Skips a comma; another entry has to follow it.
fn next_entry(reader: &mut Reader<'_>, close: u8) -> Result<(), JsonFault> {
    reader.blanks();
    if reader.next() == Some(b',') {
        reader.at += 1;
        reader.blanks();
        return if reader.next() == Some(close) { Err(reader.fault()) } else { Ok(()) };
    }
    if reader.next() == Some(close) { Ok(()) } else { Err(reader.fault()) }
}
