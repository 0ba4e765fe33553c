/*
 * seed_attributes - the owners, modes and times of a project's files, which an archive lacks.
 *
 * They travel in a file at the top of a volume's seed, and apply only to the first copy into an
 * empty volume. Each record is "UID GID MODE MTIME PATH" and a NUL. The numbers are decimal, and
 * the path of the seed itself is empty.
 *
 * A record "data PATH" marks a file that other checkouts of the project lack. No merge removes it.
 *
 * A seed without files leaves its volume alone, unless it has the record "emptied".
 */
#ifndef FLY_PROTO_MODEL_SEED_ATTRIBUTES_H
#define FLY_PROTO_MODEL_SEED_ATTRIBUTES_H

#define SEED_ATTRIBUTES_FILE ".flylight-attributes"
#define SEED_ATTRIBUTES_DATA "data "
#define SEED_ATTRIBUTES_EMPTIED "emptied"

enum { SEED_ATTRIBUTES_ID_MAX = 65535 };

#endif
