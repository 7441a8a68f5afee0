from django.conf import settings
from django.core.files.base import ContentFile
from django.http import HttpResponse
from django.urls import path

from . import release
from .models import Upload


def upload(request, name):
    return HttpResponse(Upload.objects.create(file=ContentFile(request.body, name)).file.name)


urlpatterns = [
    path("", lambda _: HttpResponse(f"version {release.VERSION}, {settings.SECRET_KEY}")),
    path("health", lambda _: HttpResponse(Upload.objects.exists())),
    path("page", lambda _: HttpResponse(release.page())),
    path("upload/<name>", upload),
]
