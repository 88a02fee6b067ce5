// Package top is `troupe top`: it prints or keeps redrawing the busiest topics, partitions, users and clients.
package top
