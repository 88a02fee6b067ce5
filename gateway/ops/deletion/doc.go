// Package deletion deletes topics, for the command line and the console.
//
// Records name their schemas by ids, and outlive the topic _schemas. A registry that started empty would give the same ids to other
// schemas, with which those records would then decode. So before that topic is deleted, schema.registry.min.id is raised above its ids.
// Both changes are in the metadata log, so no node sees the deletion without the new minimum.
package deletion
