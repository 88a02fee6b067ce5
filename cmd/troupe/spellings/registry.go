package spellings

// registrySpellings apply to the commands that have the flag which they set.
var registrySpellings = []spelling{
	sameAs("registry", "--registry-url --schema-registry-url"),
	sameAs("version", "--schema-version"),
	sameAs("reference", "--references"),
	{Names: "--print-schema", Needs: "id", isSwitch: true, translate: implied("").translate},
}
