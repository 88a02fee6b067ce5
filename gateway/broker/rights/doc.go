// Package rights says which ACL operations each thing that a client does needs, for every protocol.
//
// A Rule is about a resource that the client names, such as the topic to Produce to. A denial is logged, listed by troupe acl
// refused, and has the rule's Kafka error code. In authorizer.mode record it is only logged and listed. A Filter is about a resource
// that the client did not name, such as a topic in a list: what it hides is left out without an error, and nothing is logged.
//
//	if err := rights.Produce.Check(authority, client, topic); err != nil {
//		return err
//	}
//
// Check a rule before anything is looked up, so that a denial does not reveal what exists. A nil authority allows everything, and so
// does a nil client, which stands for the node itself. Allowing allocates nothing.
//
// Only this package can make a rule, and only it asks gateway/auth to evaluate ACLs; test/lint holds that. The operations are Kafka's.
package rights
