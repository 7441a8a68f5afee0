VERSION = 1


def page():
    return "ok"
