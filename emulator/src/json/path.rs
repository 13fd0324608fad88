//! Paths into JSON texts: `[append] [lax|strict] $.name."quoted name"[0]`.

use super::fault::JsonFault;
use super::read::decoded;

/// How many steps a path may have.
const MOST_STEPS: usize = 128;

/// A path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct JsonPath {
    /// Whether a missing value is an error.
    pub(crate) strict: bool,
    /// JSON_MODIFY adds to the array it finds.
    pub(crate) append: bool,
    /// Its steps.
    pub(crate) steps: Vec<JsonStep>,
}

/// One step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum JsonStep {
    /// Into an object. Short escapes are kept as written.
    Name(Vec<u16>),
    /// Into an array, counted from 0.
    Index(usize),
}

impl JsonPath {
    /// Parses a path. Only `JSON_MODIFY` accepts the keyword `append`.
    ///
    /// # Errors
    /// 13606, 13607
    pub(crate) fn parse(units: &[u16], may_append: bool) -> Result<JsonPath, JsonFault> {
        let mut reader = PathReader { units, at: 0 };
        let append = may_append && reader.word("append");
        let strict = reader.word("strict");
        if !strict {
            reader.word("lax");
        }
        reader.take(b'$')?;
        let mut steps = Vec::new();
        while let Some(next) = reader.next() {
            if steps.len() == MOST_STEPS {
                return Err(JsonFault::too_deep(MOST_STEPS));
            }
            steps.push(match next {
                b'.' => reader.name()?,
                b'[' => reader.index()?,
                _ => return Err(reader.fault()),
            });
        }
        Ok(JsonPath { strict, append, steps })
    }
}

struct PathReader<'t> {
    units: &'t [u16],
    at: usize,
}

impl PathReader<'_> {
    fn here(&self) -> Option<u8> {
        self.units.get(self.at).map(|unit| u8::try_from(*unit).unwrap_or(0xFF))
    }

    /// The next non-whitespace character.
    fn next(&mut self) -> Option<u8> {
        while matches!(self.here(), Some(b' ' | b'\t' | b'\r' | b'\n' | 12)) {
            self.at += 1;
        }
        self.here()
    }

    fn fault(&self) -> JsonFault {
        JsonFault::path(self.units, self.at)
    }

    fn take(&mut self, wanted: u8) -> Result<(), JsonFault> {
        if self.next() != Some(wanted) {
            return Err(self.fault());
        }
        self.at += 1;
        Ok(())
    }

    /// Consumes `word` if it comes next as a whole word. The match is case-sensitive.
    fn word(&mut self, word: &str) -> bool {
        self.next();
        let end = self.at + word.len();
        let fits =
            self.units.get(self.at..end).is_some_and(|units| word.encode_utf16().eq(units.iter().copied()));
        let goes_on = self.units.get(end).is_some_and(|unit| is_name(*unit));
        if fits && !goes_on {
            self.at = end;
        }
        fits && !goes_on
    }

    fn name(&mut self) -> Result<JsonStep, JsonFault> {
        self.at += 1;
        let first = self.next();
        if first == Some(b'"') {
            return self.quoted();
        }
        if !first.is_some_and(|c| c.is_ascii_alphabetic() || c == b'_') {
            return Err(self.fault());
        }
        let start = self.at;
        while self.units.get(self.at).is_some_and(|unit| is_name(*unit)) {
            self.at += 1;
        }
        Ok(JsonStep::Name(self.units[start..self.at].to_vec()))
    }

    fn quoted(&mut self) -> Result<JsonStep, JsonFault> {
        self.at += 1;
        let start = self.at;
        loop {
            match self.here() {
                None => return Err(self.fault()),
                Some(b'"') => break,
                Some(b'\\') => self.at += 2,
                Some(_) => self.at += 1,
            }
        }
        let name = decoded(&self.units[start..self.at], false);
        self.at += 1;
        Ok(JsonStep::Name(name))
    }

    fn index(&mut self) -> Result<JsonStep, JsonFault> {
        self.at += 1;
        let mut index: u32 = 0;
        if !self.next().is_some_and(|c| c.is_ascii_digit()) {
            return Err(self.fault());
        }
        while let Some(digit) = self.here().filter(u8::is_ascii_digit) {
            let longer = index.checked_mul(10).and_then(|index| index.checked_add(u32::from(digit - b'0')));
            index = longer.ok_or_else(|| self.fault())?;
            self.at += 1;
        }
        self.take(b']')?;
        Ok(JsonStep::Index(index as usize))
    }
}

fn is_name(unit: u16) -> bool {
    u8::try_from(unit).is_ok_and(|c| c.is_ascii_alphanumeric() || c == b'_')
}
