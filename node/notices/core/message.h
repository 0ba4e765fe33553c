/* message - a notice as the APIs and the webhook get it. */
#ifndef FLY_NODE_NOTICES_CORE_MESSAGE_H
#define FLY_NODE_NOTICES_CORE_MESSAGE_H

#include "node/notices/core/book.h"
#include "proto/events/notice_words.h"
#include "proto/model/vmid.h"

enum { NOTICE_ID_SIZE = 48 };

/* An OwnerNotice, and all that it points to. */
struct notice_message {
    Fly__V1__OwnerNotice pb;
    struct notice notice;
    char id[NOTICE_ID_SIZE];
    char vm[VMID_TEXT_SIZE];
    char text[NOTICE_TEXT_SIZE];
};

/* The same at every edge. It begins with the kind and a colon. */
void notice_id(const struct notice *n, char out[static NOTICE_ID_SIZE]);
/* Returns the message within `m`. */
Fly__V1__OwnerNotice *notice_message_fill(struct notice_message *m, const struct notice *n);

#endif
