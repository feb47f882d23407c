FROM ruby:alpine
WORKDIR /srv
RUN gem install sinatra:'~> 3' thin
COPY judge.rb .
EXPOSE 80
CMD ["ruby", "judge.rb", "-p", "80", "-o", "0.0.0.0"]
