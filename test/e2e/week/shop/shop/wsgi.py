from django.core.wsgi import get_wsgi_application

from . import release

print("starting version", release.VERSION)
application = get_wsgi_application()
