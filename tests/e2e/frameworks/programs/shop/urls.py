from django.contrib import admin
from django.contrib.auth.models import Group
from django.core.files.storage import default_storage
from django.http import FileResponse, HttpResponse
from django.urls import path


def upload(request):
    name = default_storage.save("uploads/file", request.FILES["file"])
    return FileResponse(default_storage.open(name))


async def groups(request):
    return HttpResponse(",".join([group.name async for group in Group.objects.all()]))


urlpatterns = [path("admin/", admin.site.urls), path("upload", upload), path("groups", groups)]
