// Package admin sends admin requests of all protocols to the controller, which decides them.
//
// Every node accepts admin requests from its clients, and forwards them to the controller on the node that leads the
// metadata log. If the answer is lost or takes long, the current controller is asked what became of the request
// (msg.FindAnswer). A request is sent again only if the previous attempt has changed nothing and never will. It is answered
// once, within its timeout. If it changed the cluster, the answer is held back until this node's image shows the
// change, for two seconds at most. The package must not decide anything itself, and must not block its callers.
package admin
