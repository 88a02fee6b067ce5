// Package quota is `troupe quota`: it lists, sets and removes the quotas of users, clients and addresses.
package quota
