// Package cloudauth authenticates links and imports to managed Kafka services: with OAUTHBEARER and the client credentials grant, and with
// AWS_MSK_IAM. It renews tokens and temporary keys before they expire. Tiered storage gets the keys of its role here, too.
//
// It calls the token URL of the credentials, and the endpoints that the process's environment names. It knows no address of a metadata
// service, and follows no redirect. Callers decide whether the owner of the credentials may use that URL and that environment.
package cloudauth
