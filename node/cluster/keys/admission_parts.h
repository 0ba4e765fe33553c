/*
 * admission_parts - what admission.c and admission_merge.c share.
 */
#ifndef FLY_NODE_CLUSTER_KEYS_ADMISSION_PARTS_H
#define FLY_NODE_CLUSTER_KEYS_ADMISSION_PARTS_H

#include <jansson.h>

#include "node/cluster/keys/admission.h"

struct admission_book {
    const struct folder *folder;
    bool unsaved; /* a merge is not on the disk */
    size_t count;
    struct admission_token tokens[ADMISSION_TOKENS_MAX];
};

json_t *admission_token_json(const struct admission_token *t);
bool admission_token_take(const json_t *object, struct admission_token *out);
enum fly_status admission_book_save(const struct admission_book *book, struct fly_error *error);
void admission_book_drop_old(struct admission_book *book, int64_t now_ms);
struct admission_token *admission_book_find(struct admission_book *book,
                                            const uint8_t id[static JOIN_TOKEN_ID_SIZE]);

#endif
