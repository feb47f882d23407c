FROM node:22-alpine
WORKDIR /srv
RUN npm install express@5 redis@5
COPY board.mjs .
EXPOSE 80
CMD ["node", "board.mjs"]
