FROM ruby:3.3-slim AS gems
WORKDIR /srv
COPY Gemfile* ./
RUN apt-get install -y build-essential && gem install bundler && bundle install --jobs 4

FROM ruby:3.3-slim
WORKDIR /srv
COPY --from=gems /usr/local/bundle /usr/local/bundle
COPY . .
EXPOSE 3000
CMD ["bundle", "exec", "puma", "-C", "config/puma.rb"]
