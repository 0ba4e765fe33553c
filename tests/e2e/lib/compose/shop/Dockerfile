FROM python:3 AS production
ARG GREETING=unset
ENV GREETING=$GREETING
WORKDIR /app
COPY shop.py .
CMD ["python3", "-m", "gunicorn", "--threads", "4", "--bind", "0.0.0.0:8000", "shop:app"]

FROM production
CMD ["false"]
