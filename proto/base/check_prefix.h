/* check_prefix - how a shell marks the line of a failed check, which the pure library writes. */
#ifndef FLY_PROTO_BASE_CHECK_PREFIX_H
#define FLY_PROTO_BASE_CHECK_PREFIX_H

/* Call it before the first thread starts. */
void fly_check_set_prefix(const char *(*prefix)(void));

#endif
