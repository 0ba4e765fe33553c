/* check_prefix - how a shell marks or handles a failed check, which the pure library reports. */
#ifndef FLY_PROTO_BASE_CHECK_PREFIX_H
#define FLY_PROTO_BASE_CHECK_PREFIX_H

typedef void fly_check_handler(const char *file, int line, const char *what);

/* Call these before the first thread starts. */
void fly_check_set_prefix(const char *(*prefix)(void));
/* If the handler returns, the check fails as usual. */
void fly_check_set_handler(fly_check_handler *handler);

#endif
