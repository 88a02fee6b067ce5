package schema

// Lenient is implemented by languages whose Parse rejects schemas that other registries accept, or did in the past.
type Lenient interface {
	// ParseStored is Parse for a schema that is stored or imported. It accepts every schema whose values can be read.
	ParseStored(text string, all []Dependency, m *Meter) (Schema, error)
}

// Meaningful is implemented by languages in which clients send one schema in forms whose identities differ. A lookup compares meanings
// after it has found no equal identity.
type Meaningful interface {
	// Meaning returns a text that is equal for all forms of a schema. It reads the schema as ParseStored does.
	Meaning(text string, all []Dependency, m *Meter) (string, error)
}

// Reviser is implemented by languages for which the text of Store can lack something. That text can't change, as ids depend on it.
type Reviser interface {
	// Revise returns the text to store for the text that a client has sent, or "" if that of Store is right. normalize is the
	// parameter of the request.
	Revise(text string, all []Dependency, normalize bool, m *Meter) (string, error)
}

// Resolved is implemented by schemas that clients may want with their references written out, with format=resolved.
type Resolved interface {
	Resolved(m *Meter) (string, error)
}

// Chooser is implemented by codecs whose schemas have several types of values.
type Chooser interface {
	// Choose returns a codec that encodes values of the type with this name.
	Choose(name string) (Codec, error)
	// TypeOf returns the full name of a value's type, or "" if the bytes name none.
	TypeOf(data []byte) string
}

// Readable is implemented by codecs whose standard JSON shows some values as they are stored, such as a decimal as its bytes.
type Readable interface {
	// Readable returns a codec that writes decimals as numbers, and dates, times and UUIDs as text. It reads both forms.
	Readable() Codec
}

// Lossy is implemented by codecs whose JSON can lack a part of a value.
type Lossy interface {
	// DecodeWithLoss is Decode that also names the first thing that encoding the JSON would not restore, or returns "". A loss is one of
	// a few fixed texts, and quotes nothing of the value. Another order or padding of the same contents is no loss.
	DecodeWithLoss(data []byte, limit int, m *Meter) (text []byte, loss string, err error)
}
