package configs

import "strings"

// The broker configs that restrict what the creator of a link can have a node do. They are read-only, as that user may alter the others.
const (
	LinkTokenURLs = "link.oauthbearer.allowed.urls"
	LinkNodeRole  = "link.aws.node.role.enable"
)

var linkKeys = []*Key{
	{
		Name: LinkNodeRole, Type: Boolean, Default: is("false"), ReadOnly: true,
		Doc: "Not in Kafka: whether a cluster link with AWS_MSK_IAM and no access key may use the AWS credentials of the node.",
	},
	{
		Name: LinkTokenURLs, Type: List, Default: is(""), ReadOnly: true,
		Doc: "Not in Kafka: the token endpoints that cluster links with OAUTHBEARER may call. A link's URL must equal one of them.",
	},
}

// LinkPolicy returns the values of LinkTokenURLs and LinkNodeRole.
func (n Node) LinkPolicy() (tokenURLs []string, nodeRole bool) {
	return parseList(trim(n.Static[LinkTokenURLs])), strings.EqualFold(trim(n.Static[LinkNodeRole]), "true")
}
