/*
 * site_tags - makes and compares the entity tags of a static site's files (RFC 9110, 8.8.3).
 *
 * A tag is a hash of the content, so all replicas agree on it, and a browser keeps an unchanged
 * file across deploys. A large file would take too long to read, so its tag is a hash of its path
 * and of $FLY_SITE_DIGEST, which identifies the release's files. The server sends no modification
 * date, because a rollback brings older files.
 */
#ifndef FLY_NODE_RUNTIME_GUEST_SITE_TAGS_H
#define FLY_NODE_RUNTIME_GUEST_SITE_TAGS_H

#include <stdbool.h>
#include <sys/stat.h>

enum { SITE_TAG_SIZE = 40 };

/* Writes the quoted tag of the open regular file that `info` describes. */
void site_tag_make(int fd, const struct stat *info, char out[static SITE_TAG_SIZE]);
/* Whether the value of If-Match or If-None-Match names the tag. The proxy marks the tag of a
 * compressed response as weak, and only If-None-Match accepts such a tag. */
bool site_tag_is_listed(const char *list, const char *tag, bool accepts_weak);

#endif
