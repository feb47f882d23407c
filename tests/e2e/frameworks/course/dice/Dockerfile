FROM python:alpine
WORKDIR /srv
RUN pip install flask
COPY dice.py .
EXPOSE 80
CMD ["flask", "--app", "dice", "run", "--host", "0.0.0.0", "--port", "80", "--without-threads"]
