/* log_priority - the prefix by which systemd's journal knows the priority of a line. */
#ifndef FLY_PROTO_BASE_LOG_PRIORITY_H
#define FLY_PROTO_BASE_LOG_PRIORITY_H

/* Both are empty unless standard error leads to the journal, which removes the prefix. */
const char *fly_error_priority(void);
const char *fly_warning_priority(void);

#endif
