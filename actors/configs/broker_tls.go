package configs

// tlsKeys are the configs of TLS.
var tlsKeys = []*Key{
	{
		Name: "ssl.allow.dn.changes", Type: Boolean, Default: is("false"), ReadOnly: true,
		Doc:    "Whether a certificate may be replaced at run time by one with another distinguished name.",
		Effect: anyCertificate,
	},
	{
		Name: "ssl.allow.san.changes", Type: Boolean, Default: is("false"), ReadOnly: true,
		Doc:    "Whether a certificate may be replaced at run time by one that lacks some of its alternative names.",
		Effect: anyCertificate,
	},
	{
		Name: "ssl.cipher.suites", Type: List, Default: is(""), allowed: anyElements, PerNode: true,
		Doc:    "The allowed cipher suites. An empty list leaves it to the TLS library.",
		Effect: "The suites of TLS 1.3 can't be chosen. " + fromStart,
	},
	{
		Name: "ssl.client.auth", Type: String, Default: is("none"), allowed: oneOf("required", "requested", "none"), PerNode: true,
		Doc:    "Whether clients must send a certificate: required, requested, or none.",
		Effect: fromStart,
	},
	{
		Name: "ssl.enabled.protocols", Type: List, Default: is("TLSv1.2,TLSv1.3"), allowed: anyElements, PerNode: true,
		Doc:    "The allowed versions of TLS.",
		Effect: fromStart,
	},
	{
		Name: "ssl.endpoint.identification.algorithm", Type: String, Default: is("https"), PerNode: true,
		Doc: "How a server's name is verified against its certificate when the broker connects to it. https verifies it, " +
			"empty doesn't.",
		Effect: noLogins,
	},
	{
		Name: "ssl.engine.factory.class", Type: Class, PerNode: true,
		Doc:    "A class that creates TLS engines, for example with keys that are not in files.",
		Effect: noJVM,
	},
	{
		Name: "ssl.key.password", Type: Password, Sensitive: true, PerNode: true,
		Doc:    "The password of the private key.",
		Effect: "Only for a JKS store. " + fromStart,
	},
	{
		Name: "ssl.keymanager.algorithm", Type: String, Default: is("SunX509"), PerNode: true,
		Doc:    "The Java key manager's algorithm.",
		Effect: noJVM,
	},
	{
		Name: "ssl.keystore.certificate.chain", Type: Password, Sensitive: true, PerNode: true,
		Doc:    "The broker's certificate chain, as PEM text instead of a file.",
		Effect: fromStart,
	},
	{
		Name: "ssl.keystore.key", Type: Password, Sensitive: true, PerNode: true,
		Doc:    "The broker's private key, as PEM text instead of a file.",
		Effect: fromStart,
	},
	{
		Name: "ssl.keystore.location", Type: String, PerNode: true,
		Doc:    "The file with the broker's private key and certificate.",
		Effect: "A PEM, PKCS #12 or JKS file, which is read again when it changes. " + fromStart,
	},
	{
		Name: "ssl.keystore.password", Type: Password, Sensitive: true, PerNode: true,
		Doc:    "The password of the file with the broker's key.",
		Effect: fromStart,
	},
	{
		Name: "ssl.keystore.type", Type: String, Default: is("JKS"), PerNode: true,
		Doc:    "The format of the file with the broker's key: JKS, PKCS12 or PEM.",
		Effect: anyFormat,
	},
	{
		Name: "ssl.protocol", Type: String, Default: is("TLSv1.3"), PerNode: true,
		Doc:    "The preferred version of TLS. An older one is used only if the other side does not support it.",
		Effect: "Accepted; has no effect here: the newest version that both sides support is used.",
	},
	{
		Name: "ssl.provider", Type: String, PerNode: true,
		Doc:    "The Java security provider for TLS.",
		Effect: noJVM,
	},
	{
		Name: "ssl.secure.random.implementation", Type: String, PerNode: true,
		Doc:    "The source of random numbers for TLS in the Java runtime.",
		Effect: noJVM,
	},
	{
		Name: "ssl.trustmanager.algorithm", Type: String, Default: is("PKIX"), PerNode: true,
		Doc:    "The Java trust manager's algorithm.",
		Effect: noJVM,
	},
	{
		Name: "ssl.truststore.certificates", Type: Password, Sensitive: true, PerNode: true,
		Doc:    "The trusted certificates, as PEM text instead of a file.",
		Effect: fromStart,
	},
	{
		Name: "ssl.truststore.location", Type: String, PerNode: true,
		Doc:    "The file with the certificates that are trusted.",
		Effect: "A PEM, PKCS #12 or JKS file, which is read again when it changes. " + fromStart,
	},
	{
		Name: "ssl.truststore.password", Type: Password, Sensitive: true, PerNode: true,
		Doc:    "The password of the file with trusted certificates.",
		Effect: fromStart,
	},
	{
		Name: "ssl.truststore.type", Type: String, Default: is("JKS"), PerNode: true,
		Doc:    "The format of the file with trusted certificates: JKS, PKCS12 or PEM.",
		Effect: anyFormat,
	},
}
