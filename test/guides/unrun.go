package guides

const (
	needsDocker    = "It needs a Docker engine. "
	changesMachine = "It changes the machine's users or services. cmd/troupe/packaging checks the package and the unit."
)

// unrun lists the blocks that no test runs, with the reasons. Keep it short.
var unrun = rows[string]{
	"docs/start/drop-in.md": {
		"docker build":          needsDocker + "test/dropin installs the image's files in an overlay.",
		"healthcheck:":          needsDocker + "test/dropin starts nodes with such variables, and runs the scripts.",
		"REGISTRY/troupe-kafka": "It needs GitHub Actions and an image registry.",
	},
	"docs/start/installation.md": {
		"docker load":      needsDocker + "cmd/troupe/packaging checks the image's contents.",
		"x-node:":          "It needs a Docker engine with Compose.",
		"apt install":      changesMachine,
		"useradd":          changesMachine,
		"systemctl enable": changesMachine,
	},
	"docs/build/integrations.md": {
		"IcebergSinkConnector": "It needs an Iceberg catalog with a warehouse, and the sink's distribution.",
	},
}
