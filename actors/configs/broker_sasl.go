package configs

// saslKeys are the configs of SASL authentication with passwords and Kerberos.
var saslKeys = []*Key{
	{
		Name: "sasl.client.callback.handler.class", Type: Class, ReadOnly: true,
		Doc:    "The callback handler of the SASL mechanism with which the broker authenticates to other servers.",
		Effect: noJVM,
	},
	{
		Name: "sasl.enabled.mechanisms", Type: List, Default: is("GSSAPI"), allowed: anyElements, PerNode: true,
		Doc: "The SASL mechanisms that clients may use.",
		Effect: "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER are supported, and others are ignored. If none of these is named, " +
			"all are enabled. " + fromStart,
	},
	{
		Name: "sasl.jaas.config", Type: Password, Sensitive: true, PerNode: true,
		Doc: "The login module and its options, including users and passwords, in the format of a JAAS file. It is usually set " +
			"per listener and mechanism.",
		Effect: "Only the users of PlainLoginModule are used (user_NAME=\"PASSWORD\"), for SASL/PLAIN. Other users are stored in " +
			"the cluster. " + fromStart,
	},
	{
		Name: "sasl.kerberos.kinit.cmd", Type: String, Default: is("/usr/bin/kinit"), PerNode: true,
		Doc:    "The path of the kinit command.",
		Effect: noKerberos,
	},
	{
		Name: "sasl.kerberos.min.time.before.relogin", Type: Long, Default: is("60000"), PerNode: true,
		Doc:    "The pause between two attempts to renew a Kerberos ticket.",
		Effect: noKerberos,
	},
	{
		Name: "sasl.kerberos.principal.to.local.rules", Type: List, Default: is("DEFAULT"), allowed: anyElements, PerNode: true,
		Doc:    "Rules that shorten a Kerberos principal to a local name. DEFAULT takes the part before the realm.",
		Effect: noKerberos,
	},
	{
		Name: "sasl.kerberos.service.name", Type: String, PerNode: true,
		Doc:    "The name of the Kerberos principal that the broker runs as.",
		Effect: noKerberos,
	},
	{
		Name: "sasl.kerberos.ticket.renew.jitter", Type: Double, Default: is("0.05"), PerNode: true,
		Doc:    "The random part that is added to the time of a ticket's renewal.",
		Effect: noKerberos,
	},
	{
		Name: "sasl.kerberos.ticket.renew.window.factor", Type: Double, Default: is("0.8"), PerNode: true,
		Doc:    "The part of a ticket's lifetime after which it is renewed.",
		Effect: noKerberos,
	},
	{
		Name: "sasl.login.callback.handler.class", Type: Class, ReadOnly: true,
		Doc:    "The callback handler of the login module for the broker's own login.",
		Effect: noJVM,
	},
	{
		Name: "sasl.login.class", Type: Class, ReadOnly: true,
		Doc:    "The class that carries out the broker's own login.",
		Effect: noJVM,
	},
	{
		Name: "sasl.login.connect.timeout.ms", Type: Int, ReadOnly: true,
		Doc:    "The timeout for connecting to the token provider.",
		Effect: noLogins,
	},
	{
		Name: "sasl.login.read.timeout.ms", Type: Int, ReadOnly: true,
		Doc:    "The timeout for responses of the token provider.",
		Effect: noLogins,
	},
	{
		Name: "sasl.login.refresh.buffer.seconds", Type: Short, Default: is("300"), PerNode: true,
		Doc:    "How long before its end a login must be renewed at the latest.",
		Effect: noLogins,
	},
	{
		Name: "sasl.login.refresh.min.period.seconds", Type: Short, Default: is("60"), PerNode: true,
		Doc:    "The minimum time before a login is renewed.",
		Effect: noLogins,
	},
	{
		Name: "sasl.login.refresh.window.factor", Type: Double, Default: is("0.8"), PerNode: true,
		Doc:    "The part of a login's lifetime after which it is renewed.",
		Effect: noLogins,
	},
	{
		Name: "sasl.login.refresh.window.jitter", Type: Double, Default: is("0.05"), PerNode: true,
		Doc:    "The random part that is added to the time at which a login is renewed.",
		Effect: noLogins,
	},
	{
		Name: "sasl.login.retry.backoff.max.ms", Type: Long, Default: is("10000"), ReadOnly: true,
		Doc:    "The maximum pause between two attempts to get a token from the provider.",
		Effect: noLogins,
	},
	{
		Name: "sasl.login.retry.backoff.ms", Type: Long, Default: is("100"), ReadOnly: true,
		Doc:    "The initial pause between two attempts to get a token from the provider. It doubles with each failure.",
		Effect: noLogins,
	},
	{
		Name: "sasl.mechanism.controller.protocol", Type: String, Default: is("GSSAPI"), ReadOnly: true,
		Doc:    "The SASL mechanism between brokers and controllers.",
		Effect: ownLinks,
	},
	{
		Name: "sasl.mechanism.inter.broker.protocol", Type: String, Default: is("GSSAPI"), PerNode: true,
		Doc:    "The SASL mechanism between brokers.",
		Effect: ownLinks,
	},
	{
		Name: "sasl.server.callback.handler.class", Type: Class, ReadOnly: true,
		Doc:    "The callback handler that verifies the credentials of clients, for example against a directory.",
		Effect: noJVM,
	},
	{
		Name: "sasl.server.max.receive.size", Type: Int, Default: is("524288"), ReadOnly: true,
		Doc:    "The maximum size of a message from a client that has not authenticated yet.",
		Effect: "32 KiB if it is not set.",
	},
}
