/* notice_words - what a notice tells its owner. An edge and a client differ only in the zone. Pure.
 */
#ifndef FLY_EVENTS_NOTICE_WORDS_H
#define FLY_EVENTS_NOTICE_WORDS_H

#include "fly/v1/edge.pb-c.h"

enum { NOTICE_TEXT_SIZE = 768 };

/* "turn", "shortened" and so on; "unknown" for a kind of a later release. */
const char *notice_kind_word(Fly__V1__NoticeKind kind);
/* One sentence. `starts` and `ends` are the notice's two times, as its reader knows them. A kind of
 * a later release keeps its own text. Returns `out`. */
const char *notice_words(const Fly__V1__OwnerNotice *n, const char *starts, const char *ends,
                         char out[static NOTICE_TEXT_SIZE]);

#endif
