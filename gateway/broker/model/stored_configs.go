package model

// StoredConfigsTag is a tagged field without a value, in a resource of DescribeConfigs that names a node. Any node then responds with the
// dynamic configs that the cluster stores for that node, which may be down.
const StoredConfigsTag = 0x747263
