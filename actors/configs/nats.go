package configs

// NATSHeaderEncoding is the broker config for NATS consumers that name no header encoding.
const NATSHeaderEncoding = "nats.header.encoding"

var natsKeys = []*Key{
	{
		Name: NATSHeaderEncoding, Type: String, Default: is("utf8"), allowed: oneOf("utf8", "ascii"), ClusterWide: true, whenSet: true,
		Doc: "Not in Kafka: which keys and header values NATS consumers get as text, unless they ask otherwise. With ascii, which " +
			"NATS' Java client needs, those with other characters come in Troupe-Key-Base64 and Troupe-Header-Base64.",
	},
}
