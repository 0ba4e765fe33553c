/* setting_advice - a refusal's recommendation to give an app a setting, as fly.v1.SettingAdvice. */
#ifndef FLY_PROTO_MODEL_SETTING_ADVICE_H
#define FLY_PROTO_MODEL_SETTING_ADVICE_H

/* The texts are static. All NULL: there is no advice. */
struct setting_advice {
    const char *lead;
    const char *setting;
    const char *value; /* "": a flag, or the user chooses the value */
};

#endif
