/*
 * check_worker - the two `flyrpc` workers behind checks and notifications. A node starts them as in
 * edge_worker.h, but they need no temporary directory, so they also work on a full disk. Pure.
 */
#ifndef FLY_MODEL_CHECK_WORKER_H
#define FLY_MODEL_CHECK_WORKER_H

/*
 * The check runs `flyrpc doctor`, and prints {"findings": […], "alerts": […], "unknown": […]}.
 *
 * An alert is {"key", "summary", "fix"}, and has "overdue": true if the problem has already lasted
 * for a while. Its key is the same for as long as the problem lasts, and begins with a prefix that
 * alert_event knows, such as app: or host:. `unknown` lists the keys that could not
 * be checked; an entry that ends with : or / stands for all keys that begin with it.
 */
enum { CHECK_WORKER_LIFE_S = 60 };

#endif
