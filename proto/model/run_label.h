/* run_label - marks the temporary VM of `flyrpc run`, which the app's collaborators may use. */
#ifndef FLY_PROTO_MODEL_RUN_LABEL_H
#define FLY_PROTO_MODEL_RUN_LABEL_H

#define RUN_LABEL "run-of=" /* followed by the name of the app */

#endif
