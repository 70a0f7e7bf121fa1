# Takes a third-party crate that today's workspace lacks out of the private parts of this release, so that rustdoc can
# read its public items. Rustdoc does not look into functions.
s/^use yasna::{Tag, .*/type Tag = (); type ObjectIdentifier = ();/
