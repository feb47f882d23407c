# frozen_string_literal: true

require 'digest'

# Each route tries one thing.
class Shop < Sinatra::Base
  REDIS = Redis.new(host: 'redis')
  MEETING = Queue.new

  get('/') { erb :index, locals: { name: params.fetch('name', 'nobody') } }
  get('/version') { "#{ENV.fetch('VERSION')} in #{settings.environment}" }
  get('/count') { REDIS.incr('count').to_s }
  get('/fetch') { Net::HTTP.get(URI(params[:url])) }
  get('/fail') { raise 'as the test wants' }
  post('/digest') { Digest::SHA256.hexdigest(request.body.read) }

  # One request ends only if another runs meanwhile.
  get('/wait') { MEETING.pop }
  get('/meet') { MEETING.push('met').num_waiting.to_s }

  get('/later') { Thread.new { sleep 600 }.status }

  get '/cookies' do
    %w[a b].each { |name| response.set_cookie(name, name) }
    ''
  end

  get '/stream' do
    stream do |out|
      out << 'one '
      sleep 0.1
      raise 'in the middle' if params[:broken]

      out << 'two'
    end
  end
end
