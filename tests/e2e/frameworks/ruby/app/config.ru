# frozen_string_literal: true

require 'bundler/setup'
Bundler.require(:default, :test)
require 'net/http'
require_relative 'shop'

run Shop
