FROM python:3.14-slim
WORKDIR /app

COPY requirements.txt .
RUN pip install --no-cache-dir -r requirements.txt

COPY . .
RUN SECRET_KEY=unused python manage.py collectstatic --no-input

EXPOSE 8000
CMD ["gunicorn", "--bind", ":8000", "--workers", "2", "config.wsgi"]
