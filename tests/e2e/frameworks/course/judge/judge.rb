# frozen_string_literal: true

require 'sinatra'

get('/') { 'judge' }

post '/score' do
  sleep 0.1
  (Integer(request.body.read)**2).to_s
end
