/*
 * copy - a peer's copy of the cluster's machines file in its state directory.
 *
 * One record file has the votes together with their rows. A second, small one names the latest
 * edition in the first. If the first is missing or damaged, the second tells what has been lost, so
 * the peer does not mistake the loss for a cluster without a file.
 */
#ifndef FLY_NODE_CLUSTER_FILE_COPY_H
#define FLY_NODE_CLUSTER_FILE_COPY_H

#include "node/cluster_file/content.h"
#include "node/statedir/late_file.h"

struct file_copy {
    struct file_content *contents; /* those on disk, and those that a step may need */
    struct late_file *file;
    struct late_file *mark;
    uint64_t writes;
    uint64_t marked_serial;
};

/* Without a readable copy, the votes are empty and have the given incarnation. */
void file_copy_open(struct file_copy *copy, const struct folder *folder, uint32_t incarnation,
                    struct file_votes *votes);
void file_copy_close(struct file_copy *copy);
/* Takes the content over. */
void file_copy_add(struct file_copy *copy, struct file_content *content);
/* Frees the contents that neither a peer's votes nor the wish names. */
void file_copy_prune(struct file_copy *copy, const struct agreement *a);
/* Hands the votes and their rows to the background writers. */
void file_copy_write(struct file_copy *copy, const struct file_votes *votes);
bool file_copy_is_durable(const struct file_copy *copy);

#endif
