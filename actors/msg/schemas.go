package msg

// SchemasTopic stores the schema registry, in the format of other registries. Clients may read and write it.
const SchemasTopic = "_schemas"
