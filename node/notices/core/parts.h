/* parts - what book.c offers to bookings.c. */
#ifndef FLY_NODE_NOTICES_CORE_PARTS_H
#define FLY_NODE_NOTICES_CORE_PARTS_H

#include "node/notices/core/book.h"

/* The VM's next older notice, or its latest one if `later` is NULL. NULL: there is none. */
struct notice *notice_book_earlier(const struct notice_book *b, uint64_t vm,
                                   const struct notice *later);
/* Adds the notice of an event, with the event's author, or finds it if that was read before. */
struct notice *notice_book_tell(struct notice_book *b, enum notice_kind kind,
                                const struct noticed *of, const struct event *e,
                                const char *reason);
/* The VM of an event. */
struct noticed noticed_of(const struct event *e);
/* The parts of notice_book_take_event, _drop_slice and _clear that are not about bookings. */
void notice_book_take_reservation(struct notice_book *b, const struct event *e);
void notice_book_drop_ends(struct notice_book *b, uint32_t tag);
void notice_book_clear_ends_and_notices(struct notice_book *b);

#endif
