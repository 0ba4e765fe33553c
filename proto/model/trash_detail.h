/* trash_detail - words in TrashEntry.detail that both hosts and clients know. */
#ifndef FLY_PROTO_TRASH_DETAIL_H
#define FLY_PROTO_TRASH_DETAIL_H

/* Ends the detail while the host does not delete the entry for its space. */
#define TRASH_DETAIL_HELD "; held for its first day"

#endif
